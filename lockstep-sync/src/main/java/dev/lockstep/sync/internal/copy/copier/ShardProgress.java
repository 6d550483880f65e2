package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mutable progress of one source shard's copy, from which {@code SyncProgress.Lane} reports (one per shard) are built. It also notifies
 * the user's listener of phase changes and failures. The copy's thread writes it, and any thread may read it.
 *
 * <p>The lag of a PSYNC copy is the age of the oldest write that is not applied yet. It is the larger of two measures: since the
 * primary was seen to have that write, and since it arrived. The second also works while the primary cannot be polled.
 */
public final class ShardProgress {

    private static final Logger LOG = LoggerFactory.getLogger(ShardProgress.class);

    private static final long SAMPLE_INTERVAL_NANOS = 50_000_000;
    private static final long NANOS_PER_MILLI = 1_000_000;

    /** The end of the received stream at one time. */
    private record Sample(long timeNanos, long endOffset) {}

    private final String shard;
    private final LongSupplier nanoClock;
    private final CopyEvents events;
    private final PrimaryTimeline timeline;
    /** When the unapplied parts of the stream arrived, oldest first. */
    private final ArrayDeque<Sample> arrivalSamples = new ArrayDeque<>();

    // The figures of SyncProgress.Lane.
    private SyncProgress.Phase phase = SyncProgress.Phase.CONNECTING;
    private long snapshotBytes;
    private long snapshotTotal = -1;
    private long keys;
    /** The stream offset up to which the target has everything. */
    private long appliedOffset;
    /** The offset up to which the source's stream has been received. */
    private long writtenOffset;
    /** The number of commands and transactions applied, or of changed keys read by a key-by-key copy. */
    private long units;

    private long lagMillis;
    private Message problem = Message.EMPTY;

    /**
     * When the oldest unapplied write arrived; null if there is none. A time is stored so that the reported lag keeps growing while the
     * copy's thread is blocked.
     */
    private @Nullable Long behindSinceNanos;

    /** As {@code appliedOffset}, but ignoring keys that await repair. It decides the phase, since a distant copy may always have some. */
    private long processedOffset;

    /** Up to when the target is known to have had all writes, or null. It dates the writes before the first poll, and during a full copy. */
    private @Nullable Long syncedAtNanos;

    private long maxLiveLagMillis = Long.MAX_VALUE;

    /** The problem last reported to the listener. Cleared when the copy advances. */
    private Message reportedProblem = Message.EMPTY;

    private long lastSessionUnits;
    private long furthestPosition = -1;
    private long advancedNanos;

    /** For a copy that does not poll its source's offset. */
    public ShardProgress(String shard, LongSupplier nanoClock, CopyEvents events) {
        this(shard, nanoClock, events, new PrimaryTimeline(nanoClock));
    }

    public ShardProgress(String shard, LongSupplier nanoClock, CopyEvents events, PrimaryTimeline timeline) {
        this.timeline = timeline;
        this.shard = shard;
        this.nanoClock = nanoClock;
        this.events = events;
    }

    public String shard() {
        return shard;
    }

    /** Sets the phase shown to the user from the phase that is stored in the target. */
    public void setPhase(ShardRecord.Phase recorded) {
        SyncProgress.Phase next = switch (recorded) {
            case COPY -> SyncProgress.Phase.FULL_COPY;
            case CATCH_UP, BEHIND -> SyncProgress.Phase.CATCH_UP;
            case LIVE -> SyncProgress.Phase.LIVE;
            case DIVERGED -> SyncProgress.Phase.CONNECTING;
        };
        boolean changed;
        synchronized (this) {
            next = withLag(next);
            changed = next != phase;
            if (followsStream(phase) != followsStream(next)) {
                furthestPosition = -1; // another snapshot or stream may have lower positions
            }
            if (followsStream(phase) && !followsStream(next)) {
                PrimaryTimeline.Sample reached = timeline.lastSampleUpTo(appliedOffset);
                if (reached != null) {
                    syncedAtNanos = reached.sentNanos();
                }
            }
            phase = next;
            if (next == SyncProgress.Phase.FULL_COPY) {
                arrivalSamples.clear(); // the stream after a new snapshot may have lower offsets
            }
            problem = Message.EMPTY;
        }
        if (changed) {
            LOG.debug("Shard {} enters phase {}", shard, next);
            SyncProgress.Phase entered = next;
            events.notifyListener(listener -> listener.phase(shard, entered));
        }
    }

    private static boolean followsStream(SyncProgress.Phase phase) {
        return phase == SyncProgress.Phase.CATCH_UP || phase == SyncProgress.Phase.LIVE;
    }

    private long currentLagMillis() {
        if (!followsStream(phase)) {
            return syncedAtNanos == null ? lagMillis : millisSince(syncedAtNanos);
        }
        return Math.max(behindSinceNanos == null ? 0 : millisSince(behindSinceNanos), primaryLagMillis(appliedOffset));
    }

    private SyncProgress.Phase withLag(SyncProgress.Phase recorded) {
        return recorded == SyncProgress.Phase.LIVE && primaryLagMillis(processedOffset) > maxLiveLagMillis
                ? SyncProgress.Phase.CATCH_UP
                : recorded;
    }

    private long primaryLagMillis(long offset) {
        long polledMillis = timeline.lagMillis(offset);
        return syncedAtNanos != null && timeline.lastSampleUpTo(offset) == null
                ? Math.max(polledMillis, millisSince(syncedAtNanos))
                : polledMillis;
    }

    /** Sets the lag beyond which a live copy is shown as catching up, even while its thread is blocked. */
    public synchronized void setMaxLiveLag(long millis) {
        maxLiveLagMillis = millis;
    }

    /** Records how long ago the target last had all writes. */
    public synchronized void setSyncedAgo(Duration ago) {
        syncedAtNanos = nanoClock.getAsLong() - ago.toNanos();
    }

    /**
     * Records where a session begins to follow the stream.
     *
     * @param afterFullCopy whether the target has got a snapshot since it was last in sync
     */
    public synchronized void onStreamStart(long offset, boolean afterFullCopy) {
        appliedOffset = offset;
        processedOffset = offset;
        if (afterFullCopy) {
            syncedAtNanos = null;
        }
    }

    /** Reports how many bytes and keys of the snapshot have been copied. */
    public synchronized void onSnapshotProgress(long bytes, long total, long copiedKeys) {
        snapshotBytes = bytes;
        snapshotTotal = total;
        keys = copiedKeys;
        problem = Message.EMPTY;
    }

    /**
     * Records that the stream has arrived up to {@code endOffset}, and is applied up to {@code processedOffset}.
     *
     * @param consistentOffset the offset up to which the target has everything; lower while keys await repair
     * @param sessionUnits the commands and transactions applied since the last reconnect
     * @return the lag of {@code processedOffset} in milliseconds
     */
    public synchronized long onStreamProgress(
            long consistentOffset, long processedOffset, long endOffset, long sessionUnits) {
        long nowNanos = nanoClock.getAsLong();
        if (arrivalSamples.isEmpty()
                || (nowNanos - arrivalSamples.peekLast().timeNanos() >= SAMPLE_INTERVAL_NANOS
                        && endOffset > arrivalSamples.peekLast().endOffset())) {
            arrivalSamples.add(new Sample(nowNanos, endOffset));
        }
        while (!arrivalSamples.isEmpty() && arrivalSamples.peek().endOffset() <= processedOffset) {
            arrivalSamples.remove();
        }
        long lagNanos = processedOffset >= endOffset || arrivalSamples.isEmpty()
                ? 0
                : nowNanos - arrivalSamples.peek().timeNanos();
        if (consistentOffset > appliedOffset) {
            reportedProblem = Message.EMPTY;
        }
        boolean isNewSession = sessionUnits < lastSessionUnits;
        units += isNewSession ? sessionUnits : sessionUnits - lastSessionUnits;
        lastSessionUnits = sessionUnits;
        this.processedOffset = processedOffset;
        appliedOffset = consistentOffset;
        writtenOffset = endOffset;
        lagMillis = lagNanos / NANOS_PER_MILLI;
        behindSinceNanos = consistentOffset >= endOffset && lagNanos == 0 ? null : (Long) (nowNanos - lagNanos);
        problem = Message.EMPTY;
        return Math.max(lagMillis, primaryLagMillis(processedOffset));
    }

    /** Counts a key that a key-by-key copy read because the source reported a change. */
    public synchronized void onChangedKeyRead() {
        units++;
    }

    /** Counts a value that a key-by-key copy read in a full scan. Until the copy is live, such values count as its snapshot. */
    public synchronized void onScannedValueRead(int bytes) {
        if (phase != SyncProgress.Phase.LIVE) {
            keys++;
            snapshotBytes += bytes;
        }
    }

    /** Counts a part of such a value, ahead of the rest. */
    public synchronized void onScannedPartSent(int bytes) {
        if (phase != SyncProgress.Phase.LIVE) {
            snapshotBytes += bytes;
        }
    }

    /** Called when a key-by-key copy makes progress, so that the next problem is reported even if it repeats the last one. */
    public synchronized void clearReportedProblem() {
        reportedProblem = Message.EMPTY;
    }

    /**
     * Builds the report of a key-by-key copy. It has no replication offsets, so it reports the summed name lengths of the changed keys
     * instead: those copied, and the total.
     */
    public synchronized SyncProgress.Lane toKeywiseLane(long copiedBytes, long totalBytes, long waitedMillis) {
        return new SyncProgress.Lane(
                shard,
                phase,
                snapshotBytes,
                snapshotTotal,
                keys,
                copiedBytes,
                totalBytes,
                units,
                waitedMillis,
                problem.toString(),
                /* isOnlyDelayed= */ false,
                problem,
                /* awaitsSnapshot= */ false);
    }

    /** Reports a failure after which the copy tries again. */
    void onTransientFailure(Message reason) {
        boolean changed;
        synchronized (this) {
            changed = !reason.equals(reportedProblem);
            reportedProblem = reason;
            problem = reason;
        }
        if (changed) {
            events.notifyListener(listener -> listener.hindered(shard, reason.toString()));
        }
    }

    /** How much has been applied so far, of the snapshot and of the stream. */
    public synchronized long progressCounter() {
        return appliedOffset + snapshotBytes;
    }

    /**
     * Whether the copy has got further than at all earlier calls in the last second, which a session that replays the stream and fails
     * again does not. The removal of stale keys after a snapshot counts too.
     */
    public synchronized boolean isAdvancing() {
        boolean isSweeping =
                phase == SyncProgress.Phase.FULL_COPY && snapshotBytes == snapshotTotal && problem.isEmpty();
        if (isSweeping || processedOffset + snapshotBytes > furthestPosition) {
            furthestPosition = processedOffset + snapshotBytes;
            advancedNanos = nanoClock.getAsLong();
        }
        return millisSince(advancedNanos) < 1_000;
    }

    /** How much of a snapshot and its stream, which has arrived from {@code startOffset} to {@code endOffset}, is not applied yet. */
    public synchronized long unappliedBytes(long startOffset, long endOffset) {
        return phase == SyncProgress.Phase.FULL_COPY
                ? Math.max(0, snapshotTotal - snapshotBytes) + endOffset - startOffset
                : Math.max(0, endOffset - processedOffset);
    }

    void onFatalFailure(RuntimeException reason) {
        events.notifyListener(listener -> listener.ended(shard, reason));
    }

    public SyncProgress.Lane toLane() {
        return toLane(0, phase -> Message.EMPTY, Message.EMPTY, false);
    }

    /**
     * @param sourceOffset the offset of the source's primary; 0 if unknown
     * @param externalProblem what else stalls the copy in a phase; shown unless the copy has reported a problem itself
     * @param delayReason why a copy that is catching up is not live yet; shown unless it is stalled
     * @param awaitsSnapshot whether the source has been asked for a snapshot that has not fully arrived
     */
    public synchronized SyncProgress.Lane toLane(
            long sourceOffset,
            Function<SyncProgress.Phase, Message> externalProblem,
            Message delayReason,
            boolean awaitsSnapshot) {
        Message stallReason = problem.isEmpty() ? externalProblem.apply(phase) : problem;
        boolean isOnlyDelayed = stallReason.isEmpty() && phase == SyncProgress.Phase.CATCH_UP && !delayReason.isEmpty();
        Message shown = isOnlyDelayed ? delayReason : stallReason;
        long endOffset = followsStream(phase) ? Math.max(writtenOffset, sourceOffset) : writtenOffset;
        // A primary that cannot be reached may still take writes.
        long unknownMillis = followsStream(phase) && !stallReason.isEmpty() ? timeline.silenceMillis() : 0;
        return new SyncProgress.Lane(
                shard,
                withLag(phase),
                snapshotBytes,
                snapshotTotal,
                keys,
                appliedOffset,
                endOffset,
                units,
                Math.max(currentLagMillis(), unknownMillis > PrimaryTimeline.OVERDUE_MILLIS ? unknownMillis : 0),
                shown.toString(),
                isOnlyDelayed,
                shown,
                awaitsSnapshot && phase == SyncProgress.Phase.CONNECTING);
    }

    private long millisSince(long nanos) {
        return (nanoClock.getAsLong() - nanos) / NANOS_PER_MILLI;
    }
}
