package dev.lockstep.sync.internal.copy.psync;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.internal.copy.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.copy.psync.LiveDecision.Step;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LiveDecisionTest {

    @ParameterizedTest(name = "{0}")
    @CsvSource({
        // case, stage, arrives, lag, prompt, slots settled, reached the source, step
        "it has caught up,                 DELAYING,  true,  0,    true,  true,  true,  RESTORE_TIMES",
        "more may be in transit,           DELAYING,  true,  0,    true,  true,  false, STAY",
        "the lag is before the spool,      DELAYING,  true,  801,  true,  true,  true,  STAY",
        "a short steady lag is caught up,  DELAYING,  true,  800,  true,  true,  true,  RESTORE_TIMES",
        "a backlog waits,                  DELAYING,  true,  500,  false, true,  true,  STAY",
        "slots are on their way,           DELAYING,  true,  0,    true,  false, true,  STAY",
        "all is applied but nothing comes, DELAYING,  false, 0,    true,  true,  true,  STAY",
        "it cannot fall further behind,    DELAYING,  true,  9000, false, true,  false, STAY",
        "restoring goes on,                RESTORING, true,  1000, false, false, true,  STAY",
        "restoring is too slow,            RESTORING, true,  1001, false, true,  true,  FALL_BEHIND",
        "the source is lost in a repair,   REPAIRING, false, 0,    true,  true,  true,  FALL_BEHIND",
        "a second of lag is still live,    LIVE,      true,  1000, false, true,  true,  STAY",
        "moving slots leave it live,       LIVE,      true,  0,    true,  false, true,  STAY",
        "more lag is not live,             LIVE,      true,  1001, false, true,  true,  FALL_BEHIND",
        "no stream is not live,            LIVE,      false, 0,    true,  true,  true,  FALL_BEHIND",
    })
    void theNextStep(
            String name,
            Stage stage,
            boolean arrives,
            long lag,
            boolean prompt,
            boolean settled,
            boolean reached,
            Step step) {
        assertThat(LiveDecision.next(
                        stage,
                        new LiveDecision.StreamStatus(arrives, lag, prompt, settled, false, trips(0, 0)),
                        reached))
                .as(name)
                .isEqualTo(step);
    }

    @Test
    void slowRepairsAreMadeWithGrace() {
        LiveDecision.StreamStatus stream = new LiveDecision.StreamStatus(true, 0, true, true, true, trips(0, 0));

        assertThat(LiveDecision.next(Stage.LIVE, stream, true)).isEqualTo(Step.FALL_BEHIND);
        assertThat(LiveDecision.next(Stage.DELAYING, stream, true)).isEqualTo(Step.STAY);
        assertThat(LiveDecision.mayRepairWithGrace(Stage.DELAYING, stream)).isTrue();
    }

    private static Latencies trips(long source, long target) {
        return new Latencies(new RoundTripTime(source), new RoundTripTime(target));
    }

    @ParameterizedTest
    @CsvSource({
        // round trips to the source and the target, the most lag that is live
        "0,   0,   1000",
        "150, 0,   2200",
        "0,   30,  1600",
        "0,   150, 4000",
        "300, 300, 9400",
    })
    void theLagThatTheDistanceExplainsIsLive(long source, long target, long most) {
        Latencies trips = trips(source, target);
        assertThat(LiveDecision.next(
                        Stage.LIVE, new LiveDecision.StreamStatus(true, most, false, true, false, trips), true))
                .isEqualTo(Step.STAY);
        assertThat(LiveDecision.next(
                        Stage.LIVE, new LiveDecision.StreamStatus(true, most + 1, false, true, false, trips), true))
                .isEqualTo(Step.FALL_BEHIND);
    }

    @ParameterizedTest
    @CsvSource({
        // stage, no key in doubt, the repair keeps up, live
        "DELAYING,  true,  true,  false",
        "RESTORING, true,  true,  false",
        "REPAIRING, false, false, false",
        "REPAIRING, true,  false, true",
        "REPAIRING, false, true,  true",
        "LIVE,      true,  false, true",
    })
    void aCopyIsLiveOnlyWithTrueTimesAndRepairedKeys(Stage stage, boolean noDoubt, boolean keepsUp, boolean live) {
        assertThat(LiveDecision.shouldGoLive(stage, noDoubt, keepsUp)).isEqualTo(live);
    }
}
