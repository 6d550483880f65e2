package dev.lockstep.sync.internal.transfer.server;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Pauses reading the busy replication streams of one source until a common tick, so that each socket read brings several writes.
 * Thread-safe.
 */
final class ReadPacer {

    /* Each socket read costs the same system calls and thread wake-ups, whether it brings one write or a hundred. When the same writes are
     * spread over more shards, they arrive in smaller reads and cost more.
     *
     * The interval to the next tick is PAUSE_NANOS_PER_READ for each read since the last tick, so it shrinks to nothing below 2,000 reads
     * per second. A stream whose reads are large is never paused. */

    static final long PAUSE_NANOS_PER_READ = TimeUnit.MICROSECONDS.toNanos(500);

    /** A pause adds to the lag, and with it to the risk that a key expires in the target just before a write reaches it. */
    static final long MAX_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** An event loop's timer is no finer. */
    private static final long MIN_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    static final int LARGE_READ_BYTES = 32 << 10;

    private final LongSupplier nanoClock;
    private long nextTickNanos;
    private long readsSinceTick;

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
            // After an idle period, start again without a pause.
            nextTickNanos = nowNanos - nextTickNanos > MAX_PAUSE_NANOS
                    ? nowNanos
                    : nowNanos + Math.min(MAX_PAUSE_NANOS, readsSinceTick * PAUSE_NANOS_PER_READ);
            readsSinceTick = 0;
        }
        readsSinceTick++;
        return nextTickNanos - nowNanos < MIN_PAUSE_NANOS ? 0 : nextTickNanos - nowNanos;
    }
}
