package dev.lockstep.sync;

import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.shard.CopyProgress;
import java.util.ArrayDeque;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The current progress of one source shard's copy. The copy's thread writes it, and any thread may read it. */
final class ShardProgress implements CopyProgress {

    private static final Logger LOG = LoggerFactory.getLogger(ShardProgress.class);
    private static final long SAMPLE_EVERY = 50_000_000;

    /** The end of the received stream at one time. */
    private record Sample(long at, long end) {}

    private final String shard;
    private final LongSupplier clock;
    private final SyncListener listener;
    private final ArrayDeque<Sample> samples = new ArrayDeque<>();
    private SyncProgress.Lane now;
    private String hindrance = "";
    private long unitsBefore;
    private long latestUnits;
    private long setbacks;
    private boolean emptyTold;

    /** Since when the target lacks something; null if it lacks nothing. The lag must grow while the copy's thread is blocked too. */
    private @Nullable Long behindSince;

    private @Nullable RuntimeException failure;

    /** @param clock monotonic nanoseconds */
    ShardProgress(String shard, LongSupplier clock, SyncListener listener) {
        this.shard = shard;
        this.clock = clock;
        this.listener = listener;
        this.now = new SyncProgress.Lane(shard, SyncProgress.Phase.CONNECTING, 0, -1, 0, 0, 0, 0, 0, "");
    }

    @Override
    public void phase(ShardRecord.Phase phase) {
        SyncProgress.Phase told = switch (phase) {
            case COPY -> SyncProgress.Phase.FULL_COPY;
            case CATCH_UP, BEHIND -> SyncProgress.Phase.CATCH_UP;
            case LIVE -> SyncProgress.Phase.LIVE;
            case DIVERGED -> SyncProgress.Phase.CONNECTING;
        };
        boolean changed;
        synchronized (this) {
            changed = told != now.phase();
            now = now.in(told);
            emptyTold = false;
        }
        if (changed) {
            tell(() -> listener.phase(shard, told));
        }
    }

    private void tell(Runnable news) {
        try {
            news.run();
        } catch (RuntimeException e) {
            LOG.warn("A listener failed", e);
        }
    }

    @Override
    public synchronized void snapshot(long done, long total, long keys) {
        now = now.copied(done, total, keys);
    }

    @Override
    public synchronized long stream(long held, long applied, long end, long units) {
        long time = clock.getAsLong();
        if (samples.isEmpty()
                || (time - samples.peekLast().at() >= SAMPLE_EVERY
                        && end > samples.peekLast().end())) {
            samples.add(new Sample(time, end));
        }
        while (!samples.isEmpty() && samples.peek().end() <= applied) {
            samples.remove();
        }
        long lagNanos =
                applied >= end || samples.isEmpty() ? 0 : time - samples.peek().at();
        behindSince = applied >= end ? null : (Long) (time - lagNanos);
        hindrance = held > now.applied() ? "" : hindrance;
        unitsBefore += units < latestUnits ? latestUnits : 0; // a new session counts from 0
        latestUnits = units;
        now = now.applied(held, end, unitsBefore + units, lagNanos / 1_000_000);
        return now.lagMillis();
    }

    /** As {@link #stream}, for a copy key by key, whose offsets count the bytes of the names of changed keys. */
    synchronized void marks(long done, long told, long changes, long lagMillis) {
        hindrance = now.phase() == SyncProgress.Phase.LIVE ? "" : hindrance;
        behindSince = lagMillis == 0 ? null : (Long) (clock.getAsLong() - lagMillis * 1_000_000);
        now = now.applied(done, told, changes, lagMillis);
    }

    @Override
    public void setback(String why) {
        boolean changed;
        synchronized (this) {
            changed = !why.equals(hindrance);
            hindrance = why;
            setbacks++;
            now = now.troubled(why);
        }
        if (changed) {
            tell(() -> listener.hindered(shard, why));
        }
    }

    /** Calls the listener once, until the copy next reports a phase. */
    @Override
    public void sourceIsEmpty() {
        boolean isNew;
        synchronized (this) {
            isNew = !emptyTold;
            emptyTold = true;
        }
        if (isNew) {
            tell(() -> listener.sourceIsEmpty(shard));
        }
    }

    /** Counts the failures so far. */
    synchronized long setbacks() {
        return setbacks;
    }

    @Override
    public synchronized long applied() {
        return now.applied() + now.snapshotBytes();
    }

    @Override
    public void ended(@Nullable RuntimeException why) {
        RuntimeException seen = SyncException.seen(why);
        synchronized (this) {
            failure = seen;
        }
        if (seen != null) {
            tell(() -> listener.ended(shard, seen));
        }
    }

    synchronized @Nullable RuntimeException failure() {
        return failure;
    }

    SyncProgress.Lane now() {
        return now(0);
    }

    /** @param seenAtSource the offset of the source's primary, which may be past what has arrived; it counts for a live copy */
    synchronized SyncProgress.Lane now(long seenAtSource) {
        boolean live = now.phase() == SyncProgress.Phase.LIVE;
        if (!live && now.phase() != SyncProgress.Phase.CATCH_UP) {
            return now;
        }
        long time = clock.getAsLong();
        long written = Math.max(now.written(), live ? seenAtSource : 0);
        if (behindSince == null && written > now.applied()) {
            behindSince = time;
        }
        return now.behind(written, behindSince == null ? 0 : (time - behindSince) / 1_000_000);
    }

    @Override
    public String toString() {
        return shard;
    }
}
