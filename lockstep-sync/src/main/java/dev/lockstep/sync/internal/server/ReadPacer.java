package dev.lockstep.sync.internal.server;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Pauses reading the busy replication streams of one source until a common tick, so that each socket read brings several writes.
 * Thread-safe.
 */
final class ReadPacer {

    /* Each read costs the same system calls and wakes the same threads on its way to the target, whether it brings one write or a hundred.
     * The same writes from more shards come in smaller reads, so they would cost more. The time to the next tick grows with the reads since
     * the last one, so it shrinks to nothing below 2,000 reads a second. A stream whose reads are large is never paused. */

    static final long PAUSE_NANOS_PER_READ = TimeUnit.MICROSECONDS.toNanos(500);

    /** A pause adds to the lag, and with it to the risk that a key expires in the target just before a write reaches it. */
    static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** An event loop's timer is no finer. */
    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    static final int LARGE_READ_BYTES = 32 << 10;

    private final LongSupplier nanoClock;
    private long nextTickNanos;
    private long reads;

    /** @param nanoClock monotonic nanoseconds */
    ReadPacer(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.nextTickNanos = nanoClock.getAsLong();
    }

    /** How long to pause a stream after a read of this size; 0 for no pause. */
    synchronized long pauseNanosAfter(long bytes) {
        if (bytes >= LARGE_READ_BYTES) {
            return 0;
        }
        long nowNanos = nanoClock.getAsLong();
        if (nowNanos - nextTickNanos >= 0) {
            nextTickNanos = nowNanos - nextTickNanos > MAX_PAUSE_NANOS
                    ? nowNanos
                    : nowNanos + Math.min(MAX_PAUSE_NANOS, reads * PAUSE_NANOS_PER_READ);
            reads = 0;
        }
        reads++;
        return nextTickNanos - nowNanos < MIN_PAUSE_NANOS ? 0 : nextTickNanos - nowNanos;
    }
}
