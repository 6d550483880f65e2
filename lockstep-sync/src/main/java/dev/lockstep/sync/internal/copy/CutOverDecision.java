package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Decides what a cut-over does next: pure functions, one for the end of each step. Each calls the cut-over off with a
 * {@link SyncException} that says why, and in which state that leaves both sides.
 */
final class CutOverDecision {

    /* Every write that the source acknowledged is at or below the offsets that were read after the pause began. So a target that
     * has reached them holds everything. The proof checks that before anything is removed.
     *
     * An early comparison relies on the stream to name every change. A setback of the copy, or a new history of the source, may leave
     * a gap in that. So either one voids what was compared before.
     *
     * If the operator stops the writers, nothing holds a write back. Each step until the end of the copy then returns to AWAIT_STOP
     * after a write. */

    private static final int COMPARISONS = 3;
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(30);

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
        COMPARE,
        /** Wait for what the source has replicated during the comparison: the pings to its replicas. */
        APPLY_THE_PINGS,
        END_COPY,
        /** Remove the copy's records from the target, and hold the pause. The last step. */
        HAND_OVER,
        /** The last step if the two sides differ. The target stays a copy. */
        REPORT_UNEQUAL
    }

    /** The count of setbacks and the replication id of each shard. Neither may change once an early comparison has begun. */
    record Baseline(long setbacks, Map<String, String> histories) {

        boolean isHistoryOf(List<PausedAt> positions) {
            return positions.stream().allMatch(at -> at.history().equals(histories.get(at.shard())));
        }

        /** Another process's position. Each process names a shard after the primary that it saw first, so only the history tells. */
        PausedAt underOwnName(PausedAt at) {
            return histories.entrySet().stream()
                    .filter(shard -> shard.getValue().equals(at.history()))
                    .map(shard -> new PausedAt(shard.getKey(), at.node(), at.history(), at.offset()))
                    .findFirst()
                    .orElseThrow(CutOverDecision::primaryReplaced);
        }
    }

    private CutOverDecision() {}

    /**
     * @param attempt counts the early comparisons from 1
     * @param lostTrack why the comparison no longer knows which keys have changed; null if it does
     */
    static Step afterEarlyComparison(WriteStop stop, int attempt, boolean mayBeEqual, @Nullable String lostTrack) {
        if (!mayBeEqual) {
            return Step.REPORT_UNEQUAL;
        }
        if (lostTrack == null) {
            return endOfWrites(stop);
        }
        if (attempt == COMPARISONS) {
            throw new SyncException("The comparison began " + COMPARISONS + " times, and each time lost track of"
                    + " the keys that changed; last because " + lostTrack
                    + ". No write was paused, and the copy is"
                    + " unchanged. Try again, or add --compare-paused to compare everything while writes are paused");
        }
        return Step.COMPARE_EARLY;
    }

    static Step endOfWrites(WriteStop stop) {
        return stop == WriteStop.ASK ? Step.AWAIT_STOP : Step.PAUSE;
    }

    /** @param since the baseline of the early comparison; null if there was none */
    static Step afterPause(@Nullable Baseline since, List<PausedAt> positions) {
        if (since != null && !since.isHistoryOf(positions)) {
            throw primaryReplaced();
        }
        return Step.APPLY_THE_REST;
    }

    private static SyncException primaryReplaced() {
        return new SyncException("A primary of the source was replaced while the two were compared. The source"
                + " takes writes again, and the copy is unchanged; start the cut-over again");
    }

    /** What a copy by PSYNC lacks of the paused primaries' streams, as text for the user; null if nothing. */
    static @Nullable String lacking(List<PausedAt> positions, List<SyncProgress.Lane> progress) {
        for (PausedAt paused : positions) {
            SyncProgress.Lane copy = progress.stream()
                    .filter(each -> each.shard().equals(paused.shard()))
                    .findFirst()
                    .orElse(null);
            if (copy == null || copy.phase() != SyncProgress.Phase.LIVE) {
                return "The copy of shard " + paused.shard() + " was not live";
            }
            if (copy.applied() < paused.offset()) {
                return "The target still lacked " + (paused.offset() - copy.applied()) + " bytes of shard "
                        + paused.shard();
            }
        }
        return null;
    }

    /**
     * @param step {@link Step#APPLY_THE_REST} or {@link Step#APPLY_THE_PINGS}; returned again while the wait goes on
     * @param pauses false if the user has stopped the writes; no client waits for the cut-over then, so it has no time limit
     */
    static Step whileApplying(Step step, @Nullable String lacking, boolean pauses, Duration waited) {
        if (lacking == null) {
            return step == Step.APPLY_THE_REST ? Step.COMPARE : Step.END_COPY;
        }
        if (pauses && waited.compareTo(LONGEST_WAIT) > 0) {
            throw new SyncException(lacking + " " + LONGEST_WAIT.toSeconds()
                    + " s after writes were paused. The source takes writes again, and the copy is"
                    + " unchanged; try again when it lags less");
        }
        return step;
    }

    /**
     * @param writtenTo a primary that has run a write since the user stopped the writes; null if none has
     * @param hindered whether the copy has had a setback since the comparison began. Its progress does not show a lost target.
     */
    static Step afterComparison(boolean equal, @Nullable String writtenTo, boolean hindered) {
        requireNoWrite(writtenTo);
        requireNoSetback(hindered);
        return equal ? Step.APPLY_THE_PINGS : Step.REPORT_UNEQUAL;
    }

    /**
     * As {@link #afterComparison}, if the operator was asked to stop the writers.
     *
     * @param quiet whether the source is known to have taken no write since the rest began to be applied
     */
    static Step afterComparisonInQuiet(boolean equal, boolean quiet, boolean hindered) {
        return quiet && !hindered ? afterComparison(equal, null, false) : Step.AWAIT_STOP;
    }

    static Step afterEndOfCopy(WriteStop stop, @Nullable String lacking, @Nullable String writtenTo, boolean hindered) {
        requireNoSetback(hindered);
        if (lacking != null) {
            throw new SyncException(
                    "The copy ended before the cut-over was done. The source takes writes again; start it again");
        }
        if (stop == WriteStop.ASK && writtenTo != null) {
            throw new SyncException("A client has written to " + writtenTo + " of the source just as the copy ended;"
                    + " expected that all writers had stopped. Do not switch to the target. Start the copy again, and"
                    + " then the cut-over");
        }
        requireNoWrite(writtenTo);
        return Step.HAND_OVER;
    }

    /** @param writtenTo a primary that has run a write since the copy ended; null if none has */
    static void afterHandOverInQuiet(@Nullable String writtenTo) {
        if (writtenTo != null) {
            throw new SyncException(
                    "A client has written to " + writtenTo + " of the source while the target was handed"
                            + " over; expected that all writers had stopped. The target lacks that write, and is not a copy any"
                            + " more. Do not switch to it. Stop that client, and copy again");
        }
    }

    private static void requireNoWrite(@Nullable String writtenTo) {
        if (writtenTo != null) {
            throw new SyncException("A client has written to " + writtenTo + " of the source during the cut-over;"
                    + " expected no write (--writes-stopped). The copy is unchanged. Stop all writers, and start"
                    + " the cut-over again");
        }
    }

    private static void requireNoSetback(boolean hindered) {
        if (hindered) {
            throw new SyncException(
                    "The target was lost for a moment while it was compared, or something else hindered the"
                            + " copy; expected that nothing did. The source takes writes again; see that the servers of the target"
                            + " keep running, and start again");
        }
    }
}
