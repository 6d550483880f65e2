package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The state machine of a cut-over. Each pure function picks the step that follows another, or aborts with a {@link SyncException} that
 * gives the reason and the state of both sides.
 */
final class CutOverDecision {

    /* Every write that the source acknowledged is at or below the offsets read after the pause began. So a target that has reached them
     * has everything. The comparison checks that before anything is removed.
     *
     * An early comparison relies on the copy to report every changed key. After a transient failure of the copy, or with a new
     * replication ID at the source, a change may have gone unreported. */

    private static final int MAX_COMPARISON_ATTEMPTS = 3;
    private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(30);

    /** In their usual order. */
    enum Step {
        /** Compare all keys while writes go on, and then those that have changed, until few are left. */
        COMPARE_EARLY,
        /** Pause the writes, or begin to check that the user has stopped them. */
        PAUSE,
        /** Instead of {@link #PAUSE}: ask the operator to stop the writers, and wait until the source is quiet. */
        AWAIT_STOP,
        /** Wait until the target has all that the source had when its writes were paused. */
        APPLY_THE_REST,
        /** Compare the keys that remain after the early comparison, or all keys if there was none. */
        COMPARE,
        /** Wait for what the source has replicated during the comparison: the pings to its replicas. */
        APPLY_THE_PINGS,
        /** Stop copying. */
        END_COPY,
        /** Delete the copy's progress records from the target, and keep the source paused while the application switches. The last step. */
        HAND_OVER,
        /** The last step if the two sides differ. The target stays a copy. */
        REPORT_UNEQUAL
    }

    /** The copy's count of transient failures, and each shard's replication ID. Neither may change during an early comparison. */
    record Baseline(long failureCount, Map<String, String> replicationIds) {

        boolean matchesReplicationIds(List<PrimaryPosition> positions) {
            return positions.stream()
                    .allMatch(position -> position.replicationId().equals(replicationIds.get(position.shard())));
        }

        /** Renames another process's position, by its replication ID. Each process names a shard after the first primary it saw. */
        PrimaryPosition withLocalShardName(PrimaryPosition position) {
            return replicationIds.entrySet().stream()
                    .filter(shard -> shard.getValue().equals(position.replicationId()))
                    .map(shard -> new PrimaryPosition(
                            shard.getKey(), position.node(), position.replicationId(), position.offset()))
                    .findFirst()
                    .orElseThrow(CutOverDecision::primaryReplaced);
        }
    }

    private CutOverDecision() {}

    /** The attempts count from 1. The invalidation reason is null if the comparison still knows which keys have changed. */
    static Step afterEarlyComparison(
            WriteStopMode stopMode, int attempt, boolean mayBeEqual, @Nullable String invalidationReason) {
        if (!mayBeEqual) {
            return Step.REPORT_UNEQUAL;
        }
        if (invalidationReason == null) {
            return stepToStopWrites(stopMode);
        }
        if (attempt == MAX_COMPARISON_ATTEMPTS) {
            throw new SyncException("Cannot track which keys change during the comparison. Gave up after "
                    + MAX_COMPARISON_ATTEMPTS
                    + " attempts; the last one failed because "
                    + invalidationReason
                    + ". Writes were not paused, and the cut-over was aborted. Try again, or add"
                    + " --compare-paused to compare everything while writes are paused");
        }
        return Step.COMPARE_EARLY;
    }

    static Step stepToStopWrites(WriteStopMode stopMode) {
        return stopMode == WriteStopMode.ASK ? Step.AWAIT_STOP : Step.PAUSE;
    }

    static Step afterPause(@Nullable Baseline baseline, List<PrimaryPosition> positions) {
        requireSamePrimaries(baseline, positions);
        return Step.APPLY_THE_REST;
    }

    /** @param baseline the baseline of the early comparison; null if there was none */
    static void requireSamePrimaries(@Nullable Baseline baseline, List<PrimaryPosition> positions) {
        if (baseline != null && !baseline.matchesReplicationIds(positions)) {
            throw primaryReplaced();
        }
    }

    private static SyncException primaryReplaced() {
        return new SyncException("A source primary was replaced during the comparison. The cut-over was aborted. The"
                + " source accepts writes again; retry the cut-over");
    }

    /** Describes what a PSYNC copy has yet to apply to reach these positions; null if it has caught up. */
    static @Nullable String describeBacklog(List<PrimaryPosition> positions, List<SyncProgress.Lane> progress) {
        for (PrimaryPosition paused : positions) {
            SyncProgress.Lane copy = progress.stream()
                    .filter(lane -> lane.shard().equals(paused.shard()))
                    .findFirst()
                    .orElse(null);
            if (copy == null || copy.phase() != SyncProgress.Phase.LIVE) {
                return "Shard " + paused.shard() + " had still not reached the live phase";
            }
            if (copy.applied() < paused.offset()) {
                long bytes = paused.offset() - copy.applied();
                return "The target was still " + bytes + (bytes == 1 ? " byte" : " bytes") + " behind shard "
                        + paused.shard();
            }
        }
        return null;
    }

    /**
     * Chooses the step while the target catches up with the stopped source.
     *
     * @param step {@link Step#APPLY_THE_REST} or {@link Step#APPLY_THE_PINGS}; returned again while the wait goes on
     * @param backlog describes what the target still lacks; null if it has caught up
     * @param pauses whether CLIENT PAUSE is blocking the source's clients. Only then does the wait have a time limit
     */
    static Step whileApplying(Step step, @Nullable String backlog, boolean pauses, Duration waited) {
        if (backlog == null) {
            return step == Step.APPLY_THE_REST ? Step.COMPARE : Step.END_COPY;
        }
        if (pauses && waited.compareTo(CATCH_UP_TIMEOUT) > 0) {
            throw new SyncException("Sync did not catch up within " + CATCH_UP_TIMEOUT.toSeconds()
                    + " s after writes were paused. " + backlog
                    + ". The cut-over was aborted. The source accepts writes again; retry"
                    + " when the replication lag is lower");
        }
        return step;
    }

    /**
     * @param writtenPrimary a primary that has run a write since the user stopped the writers; null if none has
     * @param hadFailure whether the copy had a transient failure since the comparison began. The target may then have lost data, which the
     *     copy's offsets would not show
     */
    static Step afterComparison(boolean equal, @Nullable String writtenPrimary, boolean hadFailure) {
        requireNoWrite(writtenPrimary);
        requireNoFailure(hadFailure);
        return equal ? Step.APPLY_THE_PINGS : Step.REPORT_UNEQUAL;
    }

    /**
     * As {@link #afterComparison}, in mode ASK. A write or a failure does not abort the cut-over there, but leads back to waiting.
     *
     * @param quiet whether the source is known to have taken no write since the rest began to be applied
     */
    static Step afterUnpausedComparison(boolean equal, boolean quiet, boolean hadFailure) {
        if (!quiet || hadFailure) {
            return Step.AWAIT_STOP;
        }
        return equal ? Step.APPLY_THE_PINGS : Step.REPORT_UNEQUAL;
    }

    static Step afterEndOfCopy(
            WriteStopMode stopMode, @Nullable String backlog, @Nullable String writtenPrimary, boolean hadFailure) {
        requireCompleteCopy(backlog, hadFailure);
        if (stopMode == WriteStopMode.ASK && writtenPrimary != null) {
            throw new SyncException("A client wrote to source node " + writtenPrimary
                    + " just as sync stopped for the cut-over, so the target may be missing that write. Do not"
                    + " switch to the target. Stop all writers, restart"
                    + " sync, and retry the cut-over");
        }
        requireNoWrite(writtenPrimary);
        return Step.HAND_OVER;
    }

    /** @param backlog describes what the target lacks now that the copy has stopped; null if nothing */
    static void requireCompleteCopy(@Nullable String backlog, boolean hadFailure) {
        requireNoFailure(hadFailure);
        if (backlog != null) {
            throw new SyncException(
                    "Sync stopped before the cut-over completed. The source accepts writes again; restart sync, and"
                            + " retry the cut-over");
        }
    }

    /** @param writtenPrimary a primary that has run a write since the copy ended; null if none has */
    static void requireNoWriteAtHandOver(@Nullable String writtenPrimary) {
        if (writtenPrimary != null) {
            throw new SyncException("A client wrote to source node " + writtenPrimary
                    + " during the last step of the cut-over. The target is missing that write and is no longer being"
                    + " synced. Do not switch to the target. Stop the client, and run sync again");
        }
    }

    private static void requireNoWrite(@Nullable String writtenPrimary) {
        if (writtenPrimary != null) {
            throw new SyncException("A client wrote to source node " + writtenPrimary
                    + " during the cut-over, despite --writes-stopped. The cut-over was aborted. Stop all writers,"
                    + " and try again");
        }
    }

    static void requireNoFailure(boolean hadFailure) {
        if (hadFailure) {
            throw new SyncException("The comparison was interrupted by a transient failure, such as a lost connection"
                    + " to the target. The source accepts writes again; make sure that the target"
                    + " servers are stable, and try again");
        }
    }
}
