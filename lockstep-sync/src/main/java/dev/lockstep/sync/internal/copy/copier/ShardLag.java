package dev.lockstep.sync.internal.copy.copier;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/** The lag of one shard's PSYNC copy: the age of the oldest write that the target lacks. Guarded by its {@link ShardProgress}'s lock. */
final class ShardLag {

    private static final long SAMPLE_INTERVAL_NANOS = 50_000_000;

    /** The end of the received stream at one time. */
    private record Arrival(long timeNanos, long endOffset) {}

    /** When the primary reached which offset. */
    private final PrimaryTimeline polls;
    /** When the unapplied parts of the stream arrived, oldest first. They show the lag even while the primary cannot be polled. */
    private final ArrayDeque<Arrival> arrivals = new ArrayDeque<>();
    /** The age of the oldest of the arrivals at the last {@link #update}. */
    private long lastArrivalLagMillis;
    /** When the oldest unapplied write arrived; null if there is none. From it the lag keeps growing while the thread is blocked. */
    private @Nullable Long behindSinceNanos;
    /** When the target last had all writes; null if unknown. */
    private @Nullable Long syncedAtNanos;

    ShardLag(PrimaryTimeline polls) {
        this.polls = polls;
    }

    /** The lag while the copy is catching up or live: the largest of three measures. */
    long millisWithStream(long consistentOffset, boolean isStalled, long nowNanos) {
        long byArrival = behindSinceNanos == null ? 0 : NANOSECONDS.toMillis(nowNanos - behindSinceNanos);
        // A primary that cannot be reached may still take writes, so a long silence counts as lag.
        long silenceMillis = isStalled ? polls.silenceMillis() : 0;
        long bySilence = silenceMillis > PrimaryTimeline.OVERDUE_MILLIS ? silenceMillis : 0;
        return Math.max(millisByPolls(consistentOffset, nowNanos), Math.max(byArrival, bySilence));
    }

    /** The lag while connecting or in a full copy: the time since the target was in sync, or else the last measured lag. */
    long millisWithoutStream(long nowNanos) {
        long millis = syncedAtNanos == null ? lastArrivalLagMillis : NANOSECONDS.toMillis(nowNanos - syncedAtNanos);
        return Math.max(0, millis);
    }

    /** The lag of an offset by the polls. If it precedes them all, the lag is at least the time since the target was in sync. */
    long millisByPolls(long offset, long nowNanos) {
        long polledMillis = polls.lagMillis(offset);
        return syncedAtNanos != null && polls.lastSampleUpTo(offset) == null
                ? Math.max(polledMillis, NANOSECONDS.toMillis(nowNanos - syncedAtNanos))
                : polledMillis;
    }

    /** Records the offsets of {@link ShardProgress#onStreamProgress}, and returns the lag of {@code appliedOffset} in milliseconds. */
    long update(long consistentOffset, long appliedOffset, long endOffset, long nowNanos) {
        Arrival last = arrivals.peekLast();
        if (last == null || (nowNanos - last.timeNanos() >= SAMPLE_INTERVAL_NANOS && endOffset > last.endOffset())) {
            arrivals.add(new Arrival(nowNanos, endOffset));
        }
        while (!arrivals.isEmpty() && arrivals.peek().endOffset() <= appliedOffset) {
            arrivals.remove();
        }
        boolean isAllApplied = appliedOffset >= endOffset || arrivals.isEmpty();
        long lagNanos = isAllApplied ? 0 : nowNanos - arrivals.getFirst().timeNanos();
        lastArrivalLagMillis = NANOSECONDS.toMillis(lagNanos);
        behindSinceNanos = consistentOffset >= endOffset && lagNanos == 0 ? null : (Long) (nowNanos - lagNanos);
        return Math.max(lastArrivalLagMillis, millisByPolls(appliedOffset, nowNanos));
    }

    void setSyncedAt(@Nullable Long nanos) {
        syncedAtNanos = nanos;
    }

    /** From now on, the lag counts from the last poll whose writes the target has. */
    void onStreamLeft(long consistentOffset) {
        PrimaryTimeline.Sample reached = polls.lastSampleUpTo(consistentOffset);
        if (reached != null) {
            syncedAtNanos = reached.sentNanos();
        }
    }

    void onFullCopy() {
        arrivals.clear(); // the stream after a new snapshot may have lower offsets
    }
}
