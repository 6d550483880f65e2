package dev.lockstep.sync.internal.transfer.server;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Limits a rate per second, by making the caller wait. Thread-safe. */
public final class RateLimiter {

    private static final long NANOS_PER_SECOND = 1_000_000_000;
    /** A shorter sleep would overshoot, so the wait is postponed to a later call. */
    private static final long MIN_SLEEP_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private static final long BURSTS_PER_SECOND = 10;

    private final long perSecond;
    private final LongSupplier nanoClock;
    private long nextFreeNanos;
    private boolean started;

    /** @param perSecond 0 for no limit */
    public RateLimiter(long perSecond, LongSupplier nanoClock) {
        this.perSecond = perSecond;
        this.nanoClock = nanoClock;
    }

    /** Takes the permits, and sleeps until about the time at which they are available. */
    public void acquire(long permits) throws InterruptedException {
        long waitNanos = reserve(permits);
        if (waitNanos >= MIN_SLEEP_NANOS) {
            TimeUnit.NANOSECONDS.sleep(waitNanos);
        }
    }

    /** {@code Long.MAX_VALUE} if there is no limit. */
    public long perSecond() {
        return perSecond == 0 ? Long.MAX_VALUE : perSecond;
    }

    /** How many permits become available in a tenth of a second, at least one; {@code Long.MAX_VALUE} if there is no limit. */
    public long maxBatchSize() {
        return perSecond == 0 ? Long.MAX_VALUE : Math.max(1, perSecond / BURSTS_PER_SECOND);
    }

    /** Takes the permits, and returns the nanoseconds until they are available. */
    public long reserve(long permits) {
        return perSecond == 0 ? 0 : reserveLimited(permits);
    }

    private synchronized long reserveLimited(long permits) {
        long nowNanos = nanoClock.getAsLong();
        if (!started || nextFreeNanos < nowNanos) {
            started = true;
            nextFreeNanos = nowNanos;
        }
        long waitNanos = nextFreeNanos - nowNanos;
        nextFreeNanos += permits * NANOS_PER_SECOND / perSecond;
        return waitNanos;
    }
}
