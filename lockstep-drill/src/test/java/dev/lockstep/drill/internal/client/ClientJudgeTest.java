package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.BOUNDED_100;
import static dev.lockstep.drill.internal.client.Script.WRITER;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Verdict;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ClientJudgeTest {
    private static final FaultWindow FAULT = new FaultWindow(
            FaultKind.KILL_REPLICA, "node-2", 0, Script.millis(100), Script.millis(200), Script.millis(1_000));

    /** A history in which every checker has something to judge, with one read a millisecond. */
    private static Script healthy(int reads) {
        Script script = new Script()
                .write(1, 10)
                .increment(1, 20)
                .append(1, 30)
                .appendDurably(1, 35)
                .read(BOUNDED_100, Op.READ_BOUNDED, 1, 40)
                .read(BOUNDED_100, Op.READ_NEAR_BOUNDED, 1, 45)
                .read(WRITER, Op.READ_PRIMARY, 1, 50)
                .finals(Script.REGISTER, 1)
                .finals(1, 0)
                .finals(Script.COUNTER, 1)
                .finals(Script.LIST, 1)
                .finals(Script.DURABLE_LIST, 1)
                .finals(Script.LIST_ON_ONE);
        for (int i = 0; i < reads; i++) {
            script.read(WRITER, Op.READ_REPLICA, 1, 150 + i);
        }
        return script;
    }

    private static Verdict verdict(Script script, long readsByReplica, @Nullable String problem) {
        ClientJudge.Conditions around =
                new ClientJudge.Conditions(List.of(FAULT), Script.millis(1_000), true, problem, false, List.of());
        return ClientJudge.judge("client", List.of(), script.history(), around, readsByReplica)
                .verdict();
    }

    @Test
    void isValidIfEverythingWasSeenAndNothingBroken() {
        assertThat(verdict(healthy(200), 5, null)).isEqualTo(new Verdict(Verdict.Kind.VALID, List.of()));
    }

    @Test
    void isInvalidWithOneBrokenPromise() {
        Verdict verdict = verdict(healthy(200).read(WRITER, Op.READ_REPLICA, 0, 600), 5, null);

        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.INVALID);
        assertThat(verdict.reasons()).containsExactly("read-your-writes violation: 1 of 202 checked");
    }

    @Test
    void isUnknownIfAFaultMetTooFewCallsOfItsShard() {
        assertThat(verdict(healthy(200).sharded(), 5, null).kind()).isEqualTo(Verdict.Kind.VALID);

        Verdict verdict = verdict(healthy(200).sharded().moved(0, 1, 60, 70), 5, null);

        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(verdict.reasons())
                .containsExactly("Too few calls to the affected shard during the fault"
                        + " \"node-2: killed, restarted later\" (0 of the required 100)");
    }

    @Test
    void isUnknownIfAFaultMetTooFewCalls() {
        Verdict verdict = verdict(healthy(199), 5, null);

        assertThat(verdict.kind()).isEqualTo(Verdict.Kind.UNKNOWN);
        assertThat(verdict.reasons())
                .containsExactly(
                        "Too few calls during the fault \"node-2: killed, restarted later\" (199 of the required 200)");
    }

    @Test
    void isUnknownIfNoReplicaServedARead() {
        assertThat(verdict(healthy(200), 0, null).reasons())
                .containsExactly("Cannot check replica reads: no read was served by a replica, although one was up");
    }

    @Test
    void isUnknownIfAClientBehindAnAddressNeverWroteAgain() {
        ClientJudge.Conditions behind =
                new ClientJudge.Conditions(List.of(FAULT), Script.millis(3_000), true, null, true, List.of());
        Script script = healthy(200)
                .call(WRITER, Op.WRITE, Script.REGISTER, 2, 1_500, Script.NOT_SENT)
                .read(WRITER, Op.READ_PRIMARY, 1, 2_000);

        assertThat(ClientJudge.judge("client", List.of(), script.history(), behind, 5)
                        .verdict()
                        .reasons())
                .singleElement()
                .asString()
                .startsWith("No write succeeded after the last fault");
        script.call(WRITER, Op.WRITE, 1, 1, 2_500, CallOutcome.OK).finals(1, 1);
        assertThat(ClientJudge.judge("client", List.of(), script.history(), behind, 5)
                        .verdict()
                        .kind())
                .isEqualTo(Verdict.Kind.VALID);
    }

    @Test
    void isUnknownIfTheFaultsCouldNotBeDone() {
        assertThat(verdict(healthy(200), 5, "no luck"))
                .isEqualTo(new Verdict(Verdict.Kind.UNKNOWN, List.of("no luck")));
    }

    @Test
    void isUnknownIfAKeyCouldNotBeReadAfterTheLastCall() {
        Script script = new Script().increment(1, 20);
        for (int i = 0; i < 200; i++) {
            script.read(WRITER, Op.READ_PRIMARY, 0, 150 + i)
                    .read(BOUNDED_100, Op.READ_BOUNDED, 0, 150 + i)
                    .read(BOUNDED_100, Op.READ_NEAR_BOUNDED, 0, 150 + i);
        }

        assertThat(verdict(script, 5, null).kind()).isEqualTo(Verdict.Kind.UNKNOWN);
    }

    @Test
    void isInvalidEvenIfNotEverythingWasSeen() {
        assertThat(verdict(new Script().write(1, 10).read(WRITER, Op.READ_SESSION, 0, 20), 0, null)
                        .kind())
                .isEqualTo(Verdict.Kind.INVALID);
    }

    @Test
    void doesNotChargeAClientWithFeaturesThatItDoesNotUse() {
        Script script = healthy(200)
                .read(BOUNDED_100, Op.READ_BOUNDED, 0, 600)
                .read(BOUNDED_100, Op.READ_NEAR_BOUNDED, 0, 610)
                .finals(Script.DURABLE_LIST)
                .reportedLost(Script.DURABLE_LIST, 1);

        assertThat(verdict(script, 5, null).reasons()).hasSize(3);
        assertThat(verdict(script.basicCallsOnly(), 5, null).kind()).isEqualTo(Verdict.Kind.VALID);
    }
}
