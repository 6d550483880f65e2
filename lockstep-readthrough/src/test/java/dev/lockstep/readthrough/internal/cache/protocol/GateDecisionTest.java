package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.GateDecision.ObservedShard;
import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class GateDecisionTest {

    private static final long AT = Long.MAX_VALUE - 5; // a clock may begin anywhere, and pass its end
    private static final long SOON = AT + 10;
    private static final long LATER = AT + GateDecision.SETTLE_NANOS;

    private static final SlotRange LOWER = new SlotRange(0, 8191);
    private static final SlotRange UPPER = new SlotRange(8192, 16383);

    private static String decided(String gate, long now, ObservedShard... sights) {
        GateSnapshot belief = GateSnapshot.first(GateText.parse(gate), 1, AT - 1, AT);
        return GateText.format(GateDecision.nextState(belief, List.of(sights), now, "new"));
    }

    private static ObservedShard sight(SlotRange slots, String replicationId, @Nullable String parent) {
        return new ObservedShard(slots, replicationId, parent);
    }

    @Test
    void leavesWhatIsRight() {
        assertThat(decided("0:n1:aa", LATER, sight(SlotRange.ALL, "aa", "zz"))).isEqualTo("0:n1:aa");
    }

    @Test
    void namesAChildAtOnce() {
        assertThat(decided("0:n1:aa", SOON, sight(SlotRange.ALL, "bb", "aa"))).isEqualTo("0:new:bb");
    }

    @Test
    void hesitatesToReplaceWhatSomebodyHasJustNamed() {
        assertThat(decided("0:n1:bb", SOON, sight(SlotRange.ALL, "aa", null))).isEqualTo("0:n1:bb");
        assertThat(decided("0:n1:bb", LATER, sight(SlotRange.ALL, "aa", null))).isEqualTo("0:new:aa");
    }

    @Test
    void opensAClosedGateAfterAWhile() {
        assertThat(decided("0:n1:", SOON, sight(SlotRange.ALL, "aa", null))).isEqualTo("0:n1:");
        assertThat(decided("0:n1:", LATER, sight(SlotRange.ALL, "aa", null))).isEqualTo("0:new:aa");
    }

    @Test
    void givesANewNumberToSlotsThatHaveMoved() {
        SlotRange kept = new SlotRange(0, 8000);
        SlotRange grown = new SlotRange(8001, 16383);
        assertThat(decided("0:n1:aa 8192:n2:bb", LATER, sight(kept, "aa", null), sight(grown, "bb", null)))
                .isEqualTo("0:n1:aa 8001:new:bb 8192:n2:bb");
    }

    @Test
    void leavesSlotsAloneOfWhichItSeesNothing() {
        assertThat(decided("0:n1:aa 8192:n2:bb", LATER, sight(UPPER, "cc", "bb")))
                .isEqualTo("0:n1:aa 8192:new:cc");
    }

    @Test
    void beginsAnewBeforeTheTextGetsTooLong() {
        List<GateState.SlotEpoch> statements = new ArrayList<>();
        for (int i = 0; i < GateDecision.MAX_SLOT_RANGES; i++) {
            statements.add(new GateState.SlotEpoch(2 * i, "n" + i, "aa"));
        }
        String gate = GateText.format(new GateState(statements));
        assertThat(decided(gate, LATER, sight(new SlotRange(1, 1), "bb", null)))
                .isEqualTo("0:new:aa 1:new:bb 2:new:aa");
    }

    @Test
    void closesAllThatAPrimaryHasWhoIsAway() {
        GateState gate = GateText.parse("0:n1:aa 100:n2:bb 200:n3:aa 300:n4:");
        assertThat(GateText.format(GateDecision.closeSlots(gate, List.of(5), "new")))
                .isEqualTo("0:new: 100:n2:bb 200:new: 300:n4:");
        assertThat(GateDecision.closeSlots(gate, List.of(400), "new")).isEqualTo(gate);
        assertThat(GateDecision.closeSlots(GateState.INITIAL, List.of(LOWER.first()), "new"))
                .isEqualTo(GateState.INITIAL);
    }
}
