package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.sync.internal.verify.side.Side;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.LongSupplier;

/**
 * Tells whether a match of the two sides counts, for a source that applications may write to. That takes two times: when a key last changed
 * ({@link SourceChanges}), and up to when the target has all writes ({@link TargetLag}, from polled offsets). Thread-safe.
 */
public final class LiveWriteMonitor implements WriteMonitor {

    private static final long POLL_MILLIS = 40;

    private final SourceChanges changes;
    private final Duration settleTimeout;
    private final LongSupplier nanoClock;
    private volatile long caughtUpNanos = Long.MIN_VALUE;

    private final ReentrantLock polling = new ReentrantLock();

    // Guarded by the lock.
    private final ReplicationOffsets offsets;
    private final TargetLag lag;
    private long nextPollNanos = Long.MIN_VALUE;

    public LiveWriteMonitor(Side source, Side target, Duration settleTimeout, long seed) {
        this.changes = new SourceChanges(source, seed);
        this.offsets = new ReplicationOffsets(source, target);
        this.lag = new TargetLag(settleTimeout);
        this.settleTimeout = settleTimeout;
        this.nanoClock = source.nanoClock();
    }

    /** Waits until the target has the writes from before this call; false if that takes too long. */
    @Override
    public boolean start() throws InterruptedException {
        changes.awaitReports(); // the first call starts the tracking
        long startNanos = nanoClock.getAsLong();
        long deadlineNanos =
                startNanos + settleTimeout.plus(TargetLag.STALL_TIMEOUT).toNanos();
        for (poll(); caughtUpNanos < startNanos; poll()) {
            if (nanoClock.getAsLong() > deadlineNanos) {
                caughtUpNanos = startNanos; // pretend, or every key would be a suspect; the caller adds a warning
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return true;
    }

    @Override
    public long caughtUpNanos() throws InterruptedException {
        poll();
        return caughtUpNanos;
    }

    private void poll() throws InterruptedException {
        if (!polling.tryLock()) {
            return; // another thread is polling
        }
        try {
            long startNanos = nanoClock.getAsLong();
            if (startNanos >= nextPollNanos) {
                Map<String, Long> atSource = offsets.ofSource();
                TargetLag.Offsets atTarget = offsets.ofTarget(atSource.keySet());
                long nowNanos = nanoClock.getAsLong();
                caughtUpNanos = Math.max(caughtUpNanos, lag.update(startNanos, atSource, atTarget, nowNanos));
                nextPollNanos = nowNanos + TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS);
            }
        } finally {
            polling.unlock();
        }
    }

    @Override
    public void awaitReports() throws InterruptedException {
        changes.awaitReports();
    }

    @Override
    public boolean isTracking() {
        return changes.isTracking();
    }

    @Override
    public long lastChangeNanos() {
        return changes.lastChangeNanos();
    }

    @Override
    public long lastChangeNanos(byte[] key) {
        return changes.lastChangeNanos(key);
    }

    @Override
    public void watch(byte[] key) {
        changes.watch(key);
    }

    @Override
    public void unwatch(byte[] key) {
        changes.unwatch(key);
    }

    @Override
    public void close() {
        changes.close();
    }
}
