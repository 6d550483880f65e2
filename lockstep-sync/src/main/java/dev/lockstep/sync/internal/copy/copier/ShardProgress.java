package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.Message;
import java.time.Duration;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The mutable progress of one source shard's copy, from which its report, a {@code SyncProgress.Lane}, is built. It also notifies the
 * user's listener of phase changes and failures. The copy's thread writes it, and any thread may read it.
 */
public final class ShardProgress {

    private static final Logger LOG = LoggerFactory.getLogger(ShardProgress.class);

    private final String shard;
    private final LongSupplier nanoClock;
    private final CopyEvents events;
    private final ShardLag lag;

    // The figures of SyncProgress.Lane.
    private SyncProgress.Phase phase = SyncProgress.Phase.CONNECTING;
    private long snapshotBytes;
    private long snapshotTotal = -1;
    private long keys;
    /** The stream offset up to which the target has everything. It stays behind {@code appliedOffset} while keys await repair. */
    private long consistentOffset;

    private long receivedOffset;
    /** The number of commands and transactions applied, or of changed keys read by a key-by-key copy. */
    private long units;

    private Message problem = Message.EMPTY;

    /** The offset up to which the stream is applied. Its lag decides the phase, since a distant copy may always have keys to repair. */
    private long appliedOffset;

    private long maxLiveLagMillis = Long.MAX_VALUE;

    /** The problem last reported to the listener. Cleared when the copy advances. */
    private Message reportedProblem = Message.EMPTY;

    private long lastSessionUnits;
    private long furthestPosition = -1; // the highest sum of applied offset and snapshot bytes
    private long furthestPositionNanos;

    /** For a copy that does not poll its source's offset. */
    public ShardProgress(String shard, LongSupplier nanoClock, CopyEvents events) {
        this(shard, nanoClock, events, new PrimaryTimeline(nanoClock));
    }

    public ShardProgress(String shard, LongSupplier nanoClock, CopyEvents events, PrimaryTimeline timeline) {
        this.lag = new ShardLag(timeline);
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
            next = demoteIfLagging(next);
            changed = next != phase;
            if (followsStream(phase) != followsStream(next)) {
                furthestPosition = -1; // another snapshot or stream may have lower positions
            }
            if (followsStream(phase) && !followsStream(next)) {
                lag.onStreamLeft(consistentOffset);
            }
            phase = next;
            if (next == SyncProgress.Phase.FULL_COPY) {
                lag.onFullCopy();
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

    private SyncProgress.Phase demoteIfLagging(SyncProgress.Phase recorded) {
        boolean isLagging = recorded == SyncProgress.Phase.LIVE
                && lag.millisByPolls(appliedOffset, nanoClock.getAsLong()) > maxLiveLagMillis;
        return isLagging ? SyncProgress.Phase.CATCH_UP : recorded;
    }

    /** Sets the lag beyond which a live copy is shown as catching up, even while its thread is blocked. */
    public synchronized void setMaxLiveLag(long millis) {
        maxLiveLagMillis = millis;
    }

    public synchronized void setSyncedAgo(Duration ago) {
        lag.setSyncedAt(nanoClock.getAsLong() - ago.toNanos());
    }

    /**
     * Records where a session begins to follow the stream.
     *
     * @param afterFullCopy whether the target has got a snapshot since it was last in sync
     */
    public synchronized void onStreamStart(long offset, boolean afterFullCopy) {
        consistentOffset = offset;
        appliedOffset = offset;
        if (afterFullCopy) {
            lag.setSyncedAt(/* nanos= */ null);
        }
    }

    public synchronized void onSnapshotProgress(long bytes, long total, long copiedKeys) {
        snapshotBytes = bytes;
        snapshotTotal = total;
        keys = copiedKeys;
        problem = Message.EMPTY;
    }

    /**
     * Records that the stream has arrived up to {@code endOffset}, and is applied up to {@code appliedOffset}.
     *
     * @param consistentOffset the offset up to which the target has everything; lower while keys await repair
     * @param sessionUnits the commands and transactions applied since the last reconnect
     * @return the lag of {@code appliedOffset} in milliseconds
     */
    public synchronized long onStreamProgress(
            long consistentOffset, long appliedOffset, long endOffset, long sessionUnits) {
        if (consistentOffset > this.consistentOffset) {
            reportedProblem = Message.EMPTY;
        }
        boolean isNewSession = sessionUnits < lastSessionUnits;
        units += isNewSession ? sessionUnits : sessionUnits - lastSessionUnits;
        lastSessionUnits = sessionUnits;
        this.appliedOffset = appliedOffset;
        this.consistentOffset = consistentOffset;
        receivedOffset = endOffset;
        problem = Message.EMPTY;
        return lag.update(consistentOffset, appliedOffset, endOffset, nanoClock.getAsLong());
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

    /** The report of a key-by-key copy. In place of replication offsets it has the summed name lengths of the changed keys. */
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
        return consistentOffset + snapshotBytes;
    }

    /**
     * Samples the position, and returns whether it has reached a new maximum within the last second. So a session that replays the stream
     * and fails again is not advancing. The removal of stale keys after a snapshot counts as advancing.
     */
    public synchronized boolean pollAdvancing() {
        boolean isSweeping =
                phase == SyncProgress.Phase.FULL_COPY && snapshotBytes == snapshotTotal && problem.isEmpty();
        if (isSweeping || appliedOffset + snapshotBytes > furthestPosition) {
            furthestPosition = appliedOffset + snapshotBytes;
            furthestPositionNanos = nanoClock.getAsLong();
        }
        return nanoClock.getAsLong() - furthestPositionNanos
                < Duration.ofSeconds(1).toNanos();
    }

    /** How much of a snapshot and its stream, which has arrived from {@code startOffset} to {@code endOffset}, is not applied yet. */
    public synchronized long unappliedBytes(long startOffset, long endOffset) {
        return phase == SyncProgress.Phase.FULL_COPY
                ? Math.max(0, snapshotTotal - snapshotBytes) + endOffset - startOffset
                : Math.max(0, endOffset - appliedOffset);
    }

    void onFatalFailure(RuntimeException reason) {
        events.notifyListener(listener -> listener.ended(shard, reason));
    }

    public SyncProgress.Lane toLane() {
        return toLane(/* sourceOffset= */ 0, _ -> Message.EMPTY, Message.EMPTY, /* awaitsSnapshot= */ false);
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
        long endOffset = followsStream(phase) ? Math.max(receivedOffset, sourceOffset) : receivedOffset;
        long lagMillis = followsStream(phase)
                ? lag.millisWithStream(consistentOffset, /* isStalled= */ !stallReason.isEmpty(), nanoClock.getAsLong())
                : lag.millisWithoutStream(nanoClock.getAsLong());
        return new SyncProgress.Lane(
                shard,
                demoteIfLagging(phase),
                snapshotBytes,
                snapshotTotal,
                keys,
                consistentOffset,
                endOffset,
                units,
                lagMillis,
                shown.toString(),
                isOnlyDelayed,
                shown,
                awaitsSnapshot && phase == SyncProgress.Phase.CONNECTING);
    }
}
