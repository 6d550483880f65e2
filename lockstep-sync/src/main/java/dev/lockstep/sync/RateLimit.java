package dev.lockstep.sync;

import dev.lockstep.sync.internal.server.RateLimiter;
import java.util.function.LongSupplier;

/**
 * Limits a rate per second.
 *
 * @deprecated Internal; kept only for programs that already use it.
 */
@Deprecated
public final class RateLimit {

    private final RateLimiter limit;

    /** @param clock monotonic nanoseconds */
    public RateLimit(long perSecond, LongSupplier clock) {
        limit = new RateLimiter(perSecond, clock);
    }

    /** Takes so many permits, and waits for their turn. */
    public void take(long many) throws InterruptedException {
        limit.take(many);
    }

    /** Takes so many permits, and returns the nanoseconds until their turn. */
    public long reserve(long many) {
        return limit.reserve(many);
    }
}
