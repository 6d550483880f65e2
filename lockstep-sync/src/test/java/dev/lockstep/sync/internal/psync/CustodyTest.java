package dev.lockstep.sync.internal.psync;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.lockstep.sync.internal.failure.SlotsMovedException;
import java.util.BitSet;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CustodyTest {

    private final Custody custody = new Custody();

    private static BitSet slots(int... numbers) {
        BitSet slots = new BitSet();
        for (int number : numbers) {
            slots.set(number);
        }
        return slots;
    }

    @BeforeEach
    void enter() {
        custody.enter(0, "a", slots(1, 2));
        custody.enter(1, "b", slots(3));
    }

    @Test
    void aSlotThatIsGivenHasAnotherHolder() {
        custody.applied(0, 40, false);
        custody.give(slots(2), 1);
        assertThat(custody.holder(2)).isEqualTo(1);
        assertThat(custody.slots(0)).isEqualTo(slots(1));
        assertThat(custody.slots(1)).isEqualTo(slots(2, 3));
        assertThat(custody.hasGiven(0, 2)).isTrue();
        assertThat(custody.givenAt(0)).isEqualTo(40);

        custody.give(slots(2), 0);
        assertThat(custody.hasGiven(0, 2)).isFalse();
        assertThat(custody.hasGiven(1, 2)).isTrue();
    }

    @Test
    void theSlotsOfARemovedShardHaveNoHolder() {
        custody.leave(1);
        assertThat(custody.holder(3)).isEqualTo(Custody.NOBODY);
        assertThat(custody.shards()).containsExactly(Map.entry(0, "a"));
    }

    @Test
    void aCopyIsWaitedForUntilItHasReachedTheOffset() throws InterruptedException {
        custody.applied(0, 39, false);
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isFalse();
        custody.applied(0, 40, false);
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isTrue();
    }

    @Test
    void copiesThatWouldWaitForEachOtherFail() throws InterruptedException {
        assertThat(custody.await(1, Map.of(0, 40L), () -> 0, 0)).isFalse();
        assertThatThrownBy(() -> custody.await(0, Map.of(1, 9L), () -> 0, 0))
                .isInstanceOf(SlotsMovedException.class)
                .hasMessageContaining("to and fro");
        custody.stopsWaiting(1);
        assertThat(custody.await(0, Map.of(1, 9L), () -> 0, 0)).isFalse();
    }
}
