package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.sink.ShardRecord;
import java.util.ArrayDeque;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The current progress of one source shard's copy. The copy's thread writes it, and any thread may read it. */
public final class ShardProgress {

    private static final Logger LOG = LoggerFactory.getLogger(ShardProgress.class);

    private static final long SAMPLE_EVERY = 50_000_000;
    private static final long MILLI = 1_000_000;

    /** The end of the received stream at one time. */
    private record Sample(long at, long end) {}

    private final String shard;
    private final LongSupplier clock;
    private final CopyEvents events;
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();

    // The figures of SyncProgress.Lane.
    private SyncProgress.Phase phase = SyncProgress.Phase.CONNECTING;
    private long snapshotBytes;
    private long snapshotTotal = -1;
    private long keys;
    private long applied;
    private long written;
    private long units;
    private long lagMillis;
    private String trouble = "";

    /** Since when the target lacks something; null if it lacks nothing. The lag must grow while the copy's thread is blocked too. */
    private @Nullable Long behindSince;

    /** An offset of the source's primary that the target lacked. Unlike {@link #behindSince}, it counts writes that do not arrive. */
    private @Nullable Sample awaited;

    /** The trouble that the listener last heard of, until the copy advances again. */
    private String reportedTrouble = "";

    private boolean reportedEmptySource;
    private long unitsOfSession;

    /** @param clock monotonic nanoseconds */
    public ShardProgress(String shard, LongSupplier clock, CopyEvents events) {
        this.shard = shard;
        this.clock = clock;
        this.events = events;
    }

    public void phase(ShardRecord.Phase recorded) {
        SyncProgress.Phase next = switch (recorded) {
            case COPY -> SyncProgress.Phase.FULL_COPY;
            case CATCH_UP, BEHIND -> SyncProgress.Phase.CATCH_UP;
            case LIVE -> SyncProgress.Phase.LIVE;
            case DIVERGED -> SyncProgress.Phase.CONNECTING;
        };
        boolean changed;
        synchronized (this) {
            changed = next != phase;
            phase = next;
            if (next == SyncProgress.Phase.FULL_COPY) {
                samples.clear(); // the stream after it may have lower offsets, and would take long to reach these
            }
            trouble = "";
            reportedEmptySource = false;
        }
        if (changed) {
            LOG.debug("Shard {} enters phase {}", shard, next);
            events.send(listener -> listener.phase(shard, next));
        }
    }

    /** Reports how many bytes and keys of the snapshot have been copied. */
    public synchronized void snapshot(long bytes, long total, long copiedKeys) {
        snapshotBytes = bytes;
        snapshotTotal = total;
        keys = copiedKeys;
        trouble = "";
    }

    /**
     * The stream has arrived up to {@code end}, and is applied up to {@code frontier}.
     *
     * @param held the offset up to which the target holds everything; less than the frontier while keys are in doubt
     * @param sessionUnits how many units this session has applied
     * @return for how long the target has lacked something, in milliseconds
     */
    public synchronized long stream(long held, long frontier, long end, long sessionUnits) {
        long now = clock.getAsLong();
        if (samples.isEmpty()
                || (now - samples.peekLast().at() >= SAMPLE_EVERY
                        && end > samples.peekLast().end())) {
            samples.add(new Sample(now, end));
        }
        while (!samples.isEmpty() && samples.peek().end() <= frontier) {
            samples.remove();
        }
        long lagNanos =
                frontier >= end || samples.isEmpty() ? 0 : now - samples.peek().at();
        reportedTrouble = held > applied ? "" : reportedTrouble;
        units += sessionUnits < unitsOfSession
                ? sessionUnits
                : sessionUnits - unitsOfSession; // a new session counts from 0
        unitsOfSession = sessionUnits;
        advance(held, end, lagNanos, now);
        return lagMillis;
    }

    /** A copy key by key has read a key because the source reported a change of it. */
    public synchronized void changeRead() {
        units++;
    }

    /** A copy key by key has read a value in a scan of all keys. Until the copy is live, such values count as its snapshot. */
    public synchronized void valueRead(int bytes) {
        if (phase != SyncProgress.Phase.LIVE) {
            keys++;
            snapshotBytes += bytes;
        }
    }

    /** A copy key by key follows the source, so the listener hears of the next trouble even if it is the last one again. */
    public synchronized void advanced() {
        reportedTrouble = "";
    }

    /** As {@link #now()}, for a copy key by key, whose offsets count the bytes of the names of changed keys. */
    public synchronized SyncProgress.Lane keyByKey(long done, long all, long waitedMillis) {
        return new SyncProgress.Lane(
                shard, phase, snapshotBytes, snapshotTotal, keys, done, all, units, waitedMillis, trouble);
    }

    private void advance(long held, long end, long lagNanos, long now) {
        applied = held;
        written = end;
        lagMillis = lagNanos / MILLI;
        behindSince = held >= end && lagNanos == 0 ? null : (Long) (now - lagNanos);
        trouble = "";
    }

    /** Reports a failure after which the copy tries again. */
    void setback(String why) {
        boolean changed;
        synchronized (this) {
            changed = !why.equals(reportedTrouble);
            reportedTrouble = why;
            trouble = why;
        }
        if (changed) {
            events.send(listener -> listener.hindered(shard, why));
        }
    }

    /** The source holds no key, though the target does. The listener hears of that once, until the copy next reports a phase. */
    public void sourceIsEmpty() {
        boolean isNew;
        synchronized (this) {
            isNew = !reportedEmptySource;
            reportedEmptySource = true;
        }
        if (isNew) {
            events.send(listener -> listener.sourceIsEmpty(shard));
        }
    }

    /** How much has been applied so far, of the snapshot and of the stream. */
    public synchronized long applied() {
        return applied + snapshotBytes;
    }

    void ended(RuntimeException why) {
        events.send(listener -> listener.ended(shard, why));
    }

    /** Starts the lag of a live copy if the source's primary has written more than the target holds. */
    public synchronized void sourceHasWritten(long offset) {
        if (awaited != null && (awaited.end() <= applied || offset < awaited.end())) {
            awaited = null; // it has been applied, or a failover has taken it back
        }
        if (awaited == null && phase == SyncProgress.Phase.LIVE && offset > applied) {
            awaited = new Sample(clock.getAsLong(), offset);
        }
    }

    public SyncProgress.Lane now() {
        return now(0, phase -> "", "");
    }

    /**
     * @param sourceOffset how far the source's primary has written; 0 if that is not known. It counts only for a live copy.
     * @param otherTrouble what else stalls the copy in a phase; shown unless the copy has reported a trouble itself
     * @param delay why a copy that is catching up is not live yet; shown unless something stalls it
     */
    public synchronized SyncProgress.Lane now(
            long sourceOffset, Function<SyncProgress.Phase, String> otherTrouble, String delay) {
        String stalls = trouble.isEmpty() ? otherTrouble.apply(phase) : trouble;
        boolean isOnlyDelayed = stalls.isEmpty() && phase == SyncProgress.Phase.CATCH_UP && !delay.isEmpty();
        long end = phase == SyncProgress.Phase.LIVE ? Math.max(written, sourceOffset) : written;
        long lag = switch (phase) {
            case CONNECTING, FULL_COPY -> lagMillis;
            case CATCH_UP, LIVE ->
                Math.max(
                        behindSince == null ? 0 : millisSince(behindSince),
                        awaited == null || awaited.end() <= applied ? 0 : millisSince(awaited.at()));
        };
        return new SyncProgress.Lane(
                shard,
                phase,
                snapshotBytes,
                snapshotTotal,
                keys,
                applied,
                end,
                units,
                lag,
                isOnlyDelayed ? delay : stalls,
                isOnlyDelayed);
    }

    private long millisSince(long nanos) {
        return (clock.getAsLong() - nanos) / MILLI;
    }
}
