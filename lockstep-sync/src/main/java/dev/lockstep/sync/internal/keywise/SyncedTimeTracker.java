package dev.lockstep.sync.internal.keywise;

import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/** Finds a time before which the target has every write to one worker's slots, without a round trip of its own. Confined to one thread. */
final class SyncedTimeTracker {

    /** Every change before this time was copied, or in the dirty-key queue up to this sequence number. */
    private record Goal(long timeNanos, long sequence) {}

    private final DirtyKeyQueue dirtyKeys;
    private final LongConsumer listener;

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

    /**
     * Call it while no key is in flight, and no round is needed to make up for lost notifications.
     *
     * @param lastRoundStartNanos counts instead of the feeds, unless they see all changes
     */
    void advance(boolean seesAllChanges, long lastRoundStartNanos) {
        if (goal == null) {
            goal = new Goal(
                    seesAllChanges && reportedUntilNanos != null ? reportedUntilNanos : lastRoundStartNanos,
                    dirtyKeys.latestSequence());
        }
        if (dirtyKeys.isDrainedUpTo(goal.sequence())) {
            listener.accept(goal.timeNanos());
            goal = null;
        }
    }
}
