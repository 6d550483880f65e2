package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.sink.Throttle;
import dev.lockstep.sync.internal.server.Distance;
import dev.lockstep.sync.internal.server.RateLimiter;
import java.util.concurrent.TimeUnit;

/** Holds the reads to the user's rate, and chooses how many keys are read together. Confined to one thread. */
final class ReadPace {

    /* Large batches hide the round trips to a distant site. Under a low rate limit they would cause bursts and long pauses, in which
     * the session checks nothing. So a batch shrinks after a long wait for the rate limit, but never because the servers are slow. */

    private static final int FIRST_BATCH = 8;
    private static final int NEAR_BATCH = 2_000;
    private static final int NEAR_PART = 512;
    private static final long LONGEST_WAIT = TimeUnit.MILLISECONDS.toNanos(250);

    private final Throttle throttle;
    private final int largest;
    private final int part;
    private int batch;
    private long waited;

    /** @param isLimited whether the user has set a rate */
    ReadPace(Throttle throttle, boolean isLimited, Distance distance) {
        this.throttle = throttle;
        this.largest = distance.batch(NEAR_BATCH);
        this.part = isLimited ? largest : NEAR_PART * (int) (1 + distance.millis());
        this.batch = isLimited ? FIRST_BATCH : NEAR_BATCH;
    }

    int batch() {
        return batch;
    }

    /** How many keys of a batch are written together, while the source reads the rest. Each part costs the target a round trip. */
    int part() {
        return part;
    }

    /** Waits until so many keys may be read. */
    void keys(int count) throws InterruptedException {
        await(throttle.keys(), count);
    }

    /** Accounts for bytes that were read. */
    void bytes(long count) throws InterruptedException {
        await(throttle.bytes(), count);
    }

    private void await(RateLimiter limit, long count) throws InterruptedException {
        if (count > 0) {
            waited += limit.reserve(0);
            limit.take(count);
        }
    }

    /** @param wantsMore whether the turn that has ended could have used a larger batch */
    void endTurn(boolean wantsMore) {
        if (waited > LONGEST_WAIT) {
            batch = Math.max(1, batch / 2);
        } else if (wantsMore) {
            batch = Math.min(largest, batch + batch / 2 + 1);
        }
        waited = 0;
    }
}
