package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.format.internal.failure.SlotsMovedException;
import java.util.BitSet;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class SlotCoverageTest {

    private final SlotCoverage custody = new SlotCoverage();

    private static BitSet slots(int... numbers) {
        BitSet slots = new BitSet();
        for (int number : numbers) {
            slots.set(number);
        }
        return slots;
    }

    @BeforeEach
    void enter() {
        custody.addShard(0, "a", slots(1, 2));
        custody.addShard(1, "b", slots(3));
    }

    @Test
    void aSlotThatIsGivenHasAnotherHolder() {
        custody.setAppliedOffset(0, 40, false);
        custody.transfer(slots(2), 1);
        assertThat(custody.holder(2)).isEqualTo(1);
        assertThat(custody.slots(0)).isEqualTo(slots(1));
        assertThat(custody.slots(1)).isEqualTo(slots(2, 3));
        assertThat(custody.hasTransferred(0, 2)).isTrue();
        assertThat(custody.lastTransferOffset(0)).isEqualTo(40);

        custody.transfer(slots(2), 0);
        assertThat(custody.hasTransferred(0, 2)).isFalse();
        assertThat(custody.hasTransferred(1, 2)).isTrue();
    }

    @Test
    void theSlotsOfARemovedShardHaveNoHolder() {
        custody.removeShard(1);
        assertThat(custody.holder(3)).isEqualTo(SlotCoverage.NO_HOLDER);
        assertThat(custody.shardNames()).containsExactly(Map.entry(0, "a"));
    }

    @Test
    void aCopyIsWaitedForUntilItHasReachedTheOffset() throws InterruptedException {
        custody.setAppliedOffset(0, 39, false);
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isFalse();
        custody.setAppliedOffset(0, 40, false);
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isTrue();
    }

    @Test
    void copiesThatWouldWaitForEachOtherFail() throws InterruptedException {
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isFalse();
        assertThatThrownBy(() -> custody.await(0, Map.of(1, 9L), () -> 0, 0))
                .isInstanceOf(SlotsMovedException.class)
                .hasMessageContaining("back and forth");
        custody.clearWait(1);
        assertThat(custody.await(0, Map.of(1, 9L), () -> 0, 0)).isFalse();
    }
}
