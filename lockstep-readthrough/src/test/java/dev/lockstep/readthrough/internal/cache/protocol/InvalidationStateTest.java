package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.readthrough.internal.cache.protocol.InvalidationState.Step;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** What a driver does in the cases that it meets every day. {@link ProtocolIT} has all others. */
class InvalidationStateTest {

    private static final GateSnapshot BELIEF = GateSnapshot.first(GateText.parse("0:n1:aa 100:n2:bb"), 1, 10, 20);

    private final InvalidationState locked =
            InvalidationState.start(Set.of(5, 105)).advance();

    @Test
    void commitsOnceAllIsDeletedWhereTheGateSays() {
        assertThat(InvalidationState.start(Set.of(5, 105)).nextStep()).isEqualTo(Step.LOCK);
        assertThat(locked.nextStep()).isEqualTo(Step.DELETE);
        InvalidationState deleted = locked.afterDelete(Map.of(5, "aa", 105, "bb"), BELIEF, true);
        assertThat(deleted.nextStep()).isEqualTo(Step.WAIT);
        assertThat(deleted.epochsKnownSinceNanos()).isEqualTo(20);
        assertThat(deleted.advance().nextStep()).isEqualTo(Step.COMMIT);
    }

    @Test
    void deletesAgainWhatWasDeletedElsewhere() {
        InvalidationState half = locked.afterDelete(Map.of(5, "aa", 105, "cc"), BELIEF, true);
        assertThat(half.nextStep()).isEqualTo(Step.DELETE);
        assertThat(half.pendingSlots()).containsExactly(105);
        GateSnapshot changed = BELIEF.updatedWith(GateText.parse("0:n1:aa 100:n3:cc"), 2, 30, 40);
        InvalidationState done = half.afterDelete(Map.of(), changed, true);
        assertThat(done.nextStep()).as("nothing older bears the new number").isEqualTo(Step.WAIT);
        assertThat(done.epochsKnownSinceNanos()).isEqualTo(40);
    }

    @Test
    void closesTheGateIfRedisStaysAway() {
        InvalidationState tired = locked.afterDelete(Map.of(5, "aa"), BELIEF, false);
        assertThat(tired.nextStep()).isEqualTo(Step.CLOSE_SLOTS);
        assertThat(tired.pendingSlots()).containsExactly(105);
        GateState closed = GateDecision.closeSlots(BELIEF.state(), tired.pendingSlots(), "n3");
        assertThat(tired.afterCloseSlots(BELIEF.updatedWith(closed, 2, 30, 40)).nextStep())
                .isEqualTo(Step.WAIT);
        assertThat(tired.afterCloseSlots(BELIEF).nextStep())
                .as("somebody else has changed another slot")
                .isEqualTo(Step.DELETE);
    }

    @Test
    void needsNoRedisWhereTheGateIsClosed() {
        assertThat(locked.afterDelete(Map.of(), GateSnapshot.first(GateState.INITIAL, 1, 10, 20), true)
                        .nextStep())
                .isEqualTo(Step.WAIT);
    }
}
