package dev.lockstep.readthrough.internal.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.topology.SlotRange;
import org.junit.jupiter.api.Test;

class KnownGateTest {

    private static final GateState ONE = GateState.parse("0:n1:aa");
    private static final GateState OTHER = GateState.parse("0:n1:aa 100:n2:bb");

    @Test
    void endsBeforeSomebodyWhoWaitsForThat() {
        KnownGate belief = KnownGate.first(ONE, 1, 100, 150);
        assertThat(belief.holds(99 + KnownGate.LASTS)).isTrue();
        assertThat(belief.holds(100 + KnownGate.LASTS))
                .as("counted from before it was asked for")
                .isFalse();
        assertThat(belief.since(0)).as("counted from the answer").isEqualTo(150);
    }

    @Test
    void remembersSinceWhenItKnowsEachNumber() {
        KnownGate belief =
                KnownGate.first(ONE, 1, 100, 150).after(OTHER, 2, 200, 250).after(OTHER, 2, 300, 350);
        assertThat(belief.since(99)).isEqualTo(150);
        assertThat(belief.since(100)).isEqualTo(250);
        assertThat(belief.after(ONE, 4, 400, 450).after(OTHER, 5, 500, 550).since(100))
                .isEqualTo(550);
    }

    @Test
    void isNotSetBackByAnAnswerThatComesLate() {
        KnownGate belief = KnownGate.first(OTHER, 2, 200, 250);
        assertThat(belief.after(ONE, 1, 100, 300)).isSameAs(belief);
    }

    @Test
    void makesNobodyWaitForAGateThatWasClosedBefore() {
        GateState closed = ONE.named(SlotRange.ALL, "", "c1");
        GateState open = closed.named(SlotRange.ALL, "B", "n2");
        KnownGate belief =
                KnownGate.first(ONE, 1, 100, 150).after(closed, 2, 200, 250).after(open, 3, 300, 350);
        assertThat(belief.since(0)).isEqualTo(250);
        assertThat(KnownGate.first(closed, 2, 200, 250).after(open, 4, 300, 350).since(0))
                .as("it has missed a state")
                .isEqualTo(350);

        GateState half = ONE.named(new SlotRange(0, 99), "", "c1");
        assertThat(KnownGate.first(ONE, 1, 100, 150)
                        .after(half, 2, 200, 250)
                        .after(open, 3, 300, 350)
                        .since(0))
                .as("some of its slots were open")
                .isEqualTo(350);
    }
}
