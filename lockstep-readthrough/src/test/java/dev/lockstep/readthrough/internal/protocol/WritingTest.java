package dev.lockstep.readthrough.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.protocol.Writing.Step;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** What a driver does in the cases that it meets every day. {@link ProtocolIT} has all others. */
class WritingTest {

    private static final KnownGate BELIEF = KnownGate.first(GateState.parse("0:n1:aa 100:n2:bb"), 1, 10, 20);

    private final Writing locked = Writing.of(Set.of(5, 105)).after();

    @Test
    void commitsOnceAllIsDeletedWhereTheGateSays() {
        assertThat(Writing.of(Set.of(5, 105)).next()).isEqualTo(Step.LOCK);
        assertThat(locked.next()).isEqualTo(Step.DELETE);
        Writing deleted = locked.after(Map.of(5, "aa", 105, "bb"), BELIEF, true);
        assertThat(deleted.next()).isEqualTo(Step.WAIT);
        assertThat(deleted.since()).isEqualTo(20);
        assertThat(deleted.after().next()).isEqualTo(Step.COMMIT);
    }

    @Test
    void deletesAgainWhatWasDeletedElsewhere() {
        Writing half = locked.after(Map.of(5, "aa", 105, "cc"), BELIEF, true);
        assertThat(half.next()).isEqualTo(Step.DELETE);
        assertThat(half.slots()).containsExactly(105);
        KnownGate changed = BELIEF.after(GateState.parse("0:n1:aa 100:n3:cc"), 2, 30, 40);
        Writing done = half.after(Map.of(), changed, true);
        assertThat(done.next()).as("nothing older bears the new number").isEqualTo(Step.WAIT);
        assertThat(done.since()).isEqualTo(40);
    }

    @Test
    void closesTheGateIfRedisStaysAway() {
        Writing tired = locked.after(Map.of(5, "aa"), BELIEF, false);
        assertThat(tired.next()).isEqualTo(Step.CLOSE);
        assertThat(tired.slots()).containsExactly(105);
        GateState closed = GateDecision.away(BELIEF.gate(), tired.slots(), "n3");
        assertThat(tired.after(BELIEF.after(closed, 2, 30, 40)).next()).isEqualTo(Step.WAIT);
        assertThat(tired.after(BELIEF).next())
                .as("somebody else has changed another slot")
                .isEqualTo(Step.DELETE);
    }

    @Test
    void needsNoRedisWhereTheGateIsClosed() {
        assertThat(locked.after(Map.of(), KnownGate.first(GateState.NEW, 1, 10, 20), true)
                        .next())
                .isEqualTo(Step.WAIT);
    }
}
