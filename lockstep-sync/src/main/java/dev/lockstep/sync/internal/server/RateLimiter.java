package dev.lockstep.sync.internal.server;

import java.util.function.LongSupplier;

/** Limits a rate per second, by making the caller wait. Thread-safe. */
public final class RateLimiter {

    private static final long SECOND = 1_000_000_000;
    private static final long MILLI = 1_000_000;
    /** A shorter sleep would overshoot, so the wait is postponed to a later call. */
    private static final long SHORTEST = 5 * MILLI;

    private final long perSecond;
    private final LongSupplier clock;
    private long freeAt;
    private boolean begun;

    /**
     * @param perSecond 0 for no limit
     * @param clock monotonic nanoseconds
     */
    public RateLimiter(long perSecond, LongSupplier clock) {
        this.perSecond = perSecond;
        this.clock = clock;
    }

    /** Takes so many permits, and returns at about their turn. */
    public void take(long many) throws InterruptedException {
        long wait = reserve(many);
        if (wait >= SHORTEST) {
            Thread.sleep(wait / MILLI, (int) (wait % MILLI));
        }
    }

    /** Takes so many permits, and returns the nanoseconds until their turn. */
    public synchronized long reserve(long many) {
        if (perSecond == 0) {
            return 0;
        }
        long now = clock.getAsLong();
        if (!begun || freeAt < now) {
            begun = true;
            freeAt = now;
        }
        long wait = freeAt - now;
        freeAt += many * SECOND / perSecond;
        return wait;
    }
}
