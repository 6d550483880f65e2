package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.sync.internal.transfer.server.RateLimiter;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import java.util.concurrent.TimeUnit;

/** Applies the user's rate limit to the reads of a key-by-key copy, and adapts the batch size. Confined to one thread. */
final class BatchPacer {

    /* Large batches amortize the round trips on a slow network. Under a low rate limit they would cause bursts and long sleeps, during
     * which the worker runs none of its periodic checks. So a batch shrinks after a long wait for the rate limit, but never because the
     * servers are slow. */

    private static final int INITIAL_LIMITED_BATCH_SIZE = 8;
    private static final int LOW_LATENCY_BATCH_SIZE = 2_000;

    private static final long MAX_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Throttle throttle;
    private final int maxBatchSize;

    private int batchSize;
    private long waitedNanos;

    /** @param isLimited whether the user has set a rate */
    BatchPacer(Throttle throttle, boolean isLimited, RoundTripTime rtt) {
        this.throttle = throttle;
        this.maxBatchSize = rtt.scaleBatchSize(LOW_LATENCY_BATCH_SIZE);

        this.batchSize = isLimited ? INITIAL_LIMITED_BATCH_SIZE : LOW_LATENCY_BATCH_SIZE;
    }

    int batchSize() {
        return batchSize;
    }

    /** Waits until so many keys may be read. */
    void acquireKeys(int count) throws InterruptedException {
        await(throttle.keys(), count);
    }

    /** Accounts for bytes that were read. */
    void acquireBytes(long count) throws InterruptedException {
        await(throttle.bytes(), count);
    }

    private void await(RateLimiter limiter, long count) throws InterruptedException {
        if (count > 0) {
            // reserve(0) takes no permits, and returns the current wait.
            waitedNanos += limiter.reserve(0);
            limiter.acquire(count);
        }
    }

    /** Call this after each iteration of the worker's loop, with whether that iteration could have used a larger batch. */
    void adjustBatchSize(boolean wantsMore) {
        if (waitedNanos > MAX_WAIT_NANOS) {
            batchSize = Math.max(1, batchSize / 2);
        } else if (wantsMore) {
            batchSize = Math.min(maxBatchSize, batchSize + batchSize / 2 + 1);
        }
        waitedNanos = 0;
    }
}
