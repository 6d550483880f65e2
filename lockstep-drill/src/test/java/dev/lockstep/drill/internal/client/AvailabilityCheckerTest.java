package dev.lockstep.drill.internal.client;

import static dev.lockstep.drill.internal.client.Script.millis;
import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.drill.FaultKind;
import dev.lockstep.drill.FaultWindow;
import dev.lockstep.drill.Verdict;
import java.util.List;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class AvailabilityCheckerTest {

    private static final String WRONG = "unexpected value null";
    private static final FaultWindow KILL = fault(FaultKind.KILL_PRIMARY, 1_000, 5_000);

    private static FaultWindow fault(FaultKind kind, long from, long healed) {
        return new FaultWindow(kind, "node-1", 0, millis(from), millis(healed), millis(9_000));
    }

    /** Every 20 ms, until a replica is promoted at 3 s. */
    private static LongStream checks() {
        return LongStream.iterate(1_010, at -> at < 3_000, at -> at + 20);
    }

    private static List<ProbedOutage> outage(LongStream checks, long invoked, long returned, @Nullable String failure) {
        return List.of(new ProbedOutage(
                0,
                millis(1_005),
                checks.map(Script::millis).boxed().toList(),
                List.of(new ProbedOutage.Read(
                        "by replica()", millis(invoked), millis(returned), failure, WRONG.equals(failure)))));
    }

    private static List<Integer> violations(List<ProbedOutage> outages, FaultWindow... faults) {
        return AvailabilityChecker.check(outages, List.of(faults)).stream()
                .map(finding -> finding.violations().size())
                .toList();
    }

    @Test
    void aReadThatWaitsForTheFailoverMakesTheDrillInvalid() {
        ClientJudge.Conditions conditions = new ClientJudge.Conditions(
                List.of(KILL), millis(9_000), true, null, false, outage(checks(), 1_100, 3_010, null));

        assertThat(ClientJudge.judge("client", List.of(), new Script().history(), conditions, 1)
                        .verdict())
                .isEqualTo(new Verdict(Verdict.Kind.INVALID, List.of("read unavailable: 1 of 1 checked")));
    }

    @Test
    void aReadThatFailsAtOnceIsNotAnswered() {
        assertThat(violations(outage(checks(), 1_100, 1_101, "NotSentException"), KILL))
                .containsExactly(1);
    }

    @Test
    void aSlowReadIsAnswered() {
        assertThat(violations(outage(checks(), 1_100, 2_900, null), KILL)).containsExactly(0);
    }

    @Test
    void aReadJustBeforeTheFailoverIsNotJudged() {
        assertThat(violations(outage(checks(), 2_600, 3_010, null), KILL)).isEmpty();
    }

    @Test
    void aWrongValueCountsAlsoJustBeforeTheFailover() {
        assertThat(violations(outage(checks(), 2_990, 3_010, WRONG), KILL)).containsExactly(1);
    }

    @Test
    void aReadIsNotJudgedIfTheMachineStalled() {
        assertThat(violations(outage(checks().filter(at -> at < 1_700 || at > 2_400), 1_100, 3_010, null), KILL))
                .isEmpty();
    }

    @Test
    void aReadThatWaitsUntilThePrimaryIsReachableIsNotAnswered() {
        assertThat(violations(outage(checks(), 1_100, 2_510, null), fault(FaultKind.CUT_APP_PRIMARY, 1_000, 2_500)))
                .containsExactly(1);
    }

    @Test
    void onlyAFaultThatCanHideAReplicaExcusesARead() {
        List<ProbedOutage> waited = outage(checks(), 1_100, 3_010, null);

        assertThat(violations(waited, KILL, fault(FaultKind.CUT_APP_REPLICA, 1_200, 2_000)))
                .isEmpty();
        assertThat(violations(waited, KILL, fault(FaultKind.KILL_SENTINEL, 1_200, 2_000)))
                .containsExactly(1);
    }
}
