package dev.lockstep.sync.internal.copy.cutover;

import static org.assertj.core.api.Assertions.assertThat;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CutOverDecisionTest {

    private static final List<PrimaryPosition> PAUSED =
            List.of(new PrimaryPosition("one", new NodeAddress("127.0.0.1", 7001), "history", 100));

    /** The next step, or the message with which the cut-over is called off. */
    private static String outcome(Supplier<Step> decision) {
        try {
            return decision.get().name();
        } catch (SyncException calledOff) {
            return String.valueOf(calledOff.getMessage());
        }
    }

    @ParameterizedTest
    @CsvSource({
        // stop, attempt, may be equal, lost track, outcome
        "ASK,   1, true,  ,        AWAIT_STOP",
        "PAUSE, 1, true,  ,        PAUSE",
        "PAUSE, 3, true,  ,        PAUSE",
        "PAUSE, 1, false, ,        REPORT_UNEQUAL",
        "PAUSE, 3, false, a flush, REPORT_UNEQUAL",
        "PAUSE, 2, true,  a flush, COMPARE_EARLY",
        "PAUSE, 3, true,  a flush, Cannot track which keys change during the comparison. Gave up after 3 attempts",
    })
    void afterAnEarlyComparison(
            WriteStopMode stop, int attempt, boolean mayBeEqual, @Nullable String lostTrack, String outcome) {
        assertThat(outcome(() -> CutOverDecision.afterEarlyComparison(stop, attempt, mayBeEqual, lostTrack)))
                .startsWith(outcome);
    }

    @ParameterizedTest
    @CsvSource({
        // the shard and history that an early comparison was started with, outcome
        ",    ,        APPLY_THE_REST",
        "one, history, APPLY_THE_REST",
        "one, another, A source primary was replaced",
        "two, history, A source primary was replaced",
    })
    void afterThePause(@Nullable String shard, String replicationId, String outcome) {
        Baseline since = shard == null ? null : new Baseline(0, Map.of(shard, replicationId));
        assertThat(outcome(() -> CutOverDecision.afterPause(since, PAUSED))).startsWith(outcome);
    }

    @ParameterizedTest
    @CsvSource({
        "one, LIVE,     100, ",
        "one, LIVE,     114, ",
        "one, LIVE,     99,  The target was still 1 byte behind shard one",
        "one, CATCH_UP, 100, Shard one had still not reached the live phase",
        "two, LIVE,     100, Shard one had still not reached the live phase",
    })
    void theTargetLacksNothingOnlyIfEachShardIsLiveAtItsOffset(
            String shard, SyncProgress.Phase phase, long applied, @Nullable String lacking) {
        SyncProgress.Lane progress =
                new SyncProgress.Lane(shard, phase, 0, 0, 0, applied, applied, 0, 0, "", false, Message.EMPTY, false);
        assertThat(CutOverDecision.describeBacklog(PAUSED, List.of(progress))).isEqualTo(lacking);
    }

    @ParameterizedTest
    @CsvSource({
        // step, lacking, pauses, seconds waited, outcome
        "APPLY_THE_REST,  ,     true,  0,   COMPARE",
        "APPLY_THE_REST,  ,     true,  31,  COMPARE",
        "APPLY_THE_PINGS, ,     true,  0,   END_COPY",
        "APPLY_THE_REST,  Some, true,  30,  APPLY_THE_REST",
        "APPLY_THE_PINGS, Some, true,  1,   APPLY_THE_PINGS",
        "APPLY_THE_REST,  Some, true,  31,  Sync did not catch up within 30 s after writes were paused. Some.",
        "APPLY_THE_REST,  Some, false, 999, APPLY_THE_REST",
    })
    void whileTheRestIsApplied(Step step, @Nullable String lacking, boolean pauses, long seconds, String outcome) {
        assertThat(outcome(() -> CutOverDecision.whileApplying(step, lacking, pauses, Duration.ofSeconds(seconds))))
                .startsWith(outcome);
    }

    @ParameterizedTest
    @CsvSource({
        // equal, written to, hindered, outcome
        "true,  ,    false, APPLY_THE_PINGS",
        "false, ,    false, REPORT_UNEQUAL",
        "true,  a:1, false, A client wrote to source node a:1",
        "false, a:1, true,  A client wrote to source node a:1",
        "true,  ,    true,  The comparison was interrupted by a transient failure",
        "false, ,    true,  The comparison was interrupted by a transient failure",
    })
    void afterTheComparison(boolean equal, @Nullable String writtenTo, boolean hindered, String outcome) {
        assertThat(outcome(() -> CutOverDecision.afterComparison(equal, writtenTo, hindered)))
                .startsWith(outcome);
    }

    @ParameterizedTest
    @CsvSource({
        // equal, quiet, hindered, outcome
        "true,  true,  false, APPLY_THE_PINGS",
        "false, true,  false, REPORT_UNEQUAL",
        "true,  false, false, AWAIT_STOP",
        "false, false, false, AWAIT_STOP",
        "false, true,  true,  AWAIT_STOP",
    })
    void afterTheComparisonInAQuiet(boolean equal, boolean quiet, boolean hindered, Step next) {
        assertThat(CutOverDecision.afterUnpausedComparison(equal, quiet, hindered))
                .isEqualTo(next);
    }

    @ParameterizedTest
    @CsvSource({
        // stop, lacking, written to, hindered, outcome
        "PAUSE,   ,     ,    false, HAND_OVER",
        "PAUSE,   Some, ,    false, Sync stopped before the cut-over completed",
        "STOPPED, ,     a:1, false, A client wrote to source node a:1 during",
        "ASK,     ,     a:1, false, A client wrote to source node a:1 just as sync stopped",
        "PAUSE,   ,     ,    true,  The comparison was interrupted by a transient failure",
    })
    void afterTheEndOfTheCopy(
            WriteStopMode stop,
            @Nullable String lacking,
            @Nullable String writtenTo,
            boolean hindered,
            String outcome) {
        assertThat(outcome(() -> CutOverDecision.afterEndOfCopy(stop, lacking, writtenTo, hindered)))
                .startsWith(outcome);
    }
}
