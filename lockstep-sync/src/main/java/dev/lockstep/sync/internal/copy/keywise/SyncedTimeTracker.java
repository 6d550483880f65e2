package dev.lockstep.sync.internal.copy.keywise;

import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Finds a time before which the target has every write to one worker's slots, without a round trip of its own. Confined to one thread. */
final class SyncedTimeTracker {

    /** Every change before this time was copied, or in the dirty-key queue up to this sequence number. */
    private record Goal(long timeNanos, long sequence) {}

    private final DirtyKeyQueue dirtyKeys;
    private final LongConsumer listener;

    private long roundStartNanos;
    private @Nullable Long pingNanos;
    /** The change feeds have reported every change before this time. */
    private @Nullable Long reportedUntilNanos;

    private @Nullable Goal goal;

    /** @param listener receives each such time, repeatedly */
    SyncedTimeTracker(DirtyKeyQueue dirtyKeys, LongConsumer listener) {
        this.dirtyKeys = dirtyKeys;
        this.listener = listener;
    }

    /** Call it when all feeds have answered their last ping, and were pinged again after {@code nowNanos}. */
    void onFeedsAnswered(long nowNanos) {
        reportedUntilNanos = pingNanos;
        pingNanos = nowNanos;
    }

    /** Call it after a round that has visited every key. */
    void onRoundCompleted(long startNanos) {
        roundStartNanos = startNanos;
    }

    /**
     * Call it while no key is in flight, and a round has been completed since notifications were last lost.
     *
     * @param seesAllChanges whether the feeds count, or only the rounds
     */
    void advance(boolean seesAllChanges) {
        if (goal == null) {
            goal = new Goal(
                    seesAllChanges && reportedUntilNanos != null ? reportedUntilNanos : roundStartNanos,
                    dirtyKeys.latestSequence());
        }
        if (dirtyKeys.isDrainedUpTo(goal.sequence())) {
            listener.accept(goal.timeNanos());
            goal = null;
        }
    }
}
