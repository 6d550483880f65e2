package dev.lockstep.readthrough.internal.cache.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.SlotRange;
import org.junit.jupiter.api.Test;

class GateSnapshotTest {

    private static final GateState ONE = GateText.parse("0:n1:aa");
    private static final GateState OTHER = GateText.parse("0:n1:aa 100:n2:bb");

    @Test
    void endsBeforeSomebodyWhoWaitsForThat() {
        GateSnapshot belief = GateSnapshot.first(ONE, 1, 100, 150);
        assertThat(belief.isValidAt(99 + GateSnapshot.VALIDITY_NANOS)).isTrue();
        assertThat(belief.isValidAt(100 + GateSnapshot.VALIDITY_NANOS))
                .as("counted from before it was asked for")
                .isFalse();
        assertThat(belief.knownSinceNanos(0)).as("counted from the answer").isEqualTo(150);
    }

    @Test
    void remembersSinceWhenItKnowsEachNumber() {
        GateSnapshot belief = GateSnapshot.first(ONE, 1, 100, 150)
                .updatedWith(OTHER, 2, 200, 250)
                .updatedWith(OTHER, 2, 300, 350);
        assertThat(belief.knownSinceNanos(99)).isEqualTo(150);
        assertThat(belief.knownSinceNanos(100)).isEqualTo(250);
        assertThat(belief.updatedWith(ONE, 4, 400, 450)
                        .updatedWith(OTHER, 5, 500, 550)
                        .knownSinceNanos(100))
                .isEqualTo(550);
    }

    @Test
    void isNotSetBackByAnAnswerThatComesLate() {
        GateSnapshot belief = GateSnapshot.first(OTHER, 2, 200, 250);
        assertThat(belief.updatedWith(ONE, 1, 100, 300)).isSameAs(belief);
    }

    @Test
    void makesNobodyWaitForAGateThatWasClosedBefore() {
        GateState closed = ONE.withReplicationId(SlotRange.ALL, "", "c1");
        GateState open = closed.withReplicationId(SlotRange.ALL, "B", "n2");
        GateSnapshot belief = GateSnapshot.first(ONE, 1, 100, 150)
                .updatedWith(closed, 2, 200, 250)
                .updatedWith(open, 3, 300, 350);
        assertThat(belief.knownSinceNanos(0)).isEqualTo(250);
        assertThat(GateSnapshot.first(closed, 2, 200, 250)
                        .updatedWith(open, 4, 300, 350)
                        .knownSinceNanos(0))
                .as("it has missed a state")
                .isEqualTo(350);

        GateState half = ONE.withReplicationId(new SlotRange(0, 99), "", "c1");
        assertThat(GateSnapshot.first(ONE, 1, 100, 150)
                        .updatedWith(half, 2, 200, 250)
                        .updatedWith(open, 3, 300, 350)
                        .knownSinceNanos(0))
                .as("some of its slots were open")
                .isEqualTo(350);
    }
}
