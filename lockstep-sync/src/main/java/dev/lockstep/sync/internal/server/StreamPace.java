package dev.lockstep.sync.internal.server;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Lets the busy streams of one source rest until a common beat, so that each read brings several writes. Thread-safe. */
final class StreamPace {

    /* Each read costs the same system calls and wakes the same threads on its way to the target, whether it brings one write or a
     * hundred. The same writes from more shards come in smaller pieces, so they would cost more. The time to the next beat grows with
     * the reads since the last one. So it shrinks to nothing if the source sends fewer than 2,000 pieces a second. A stream whose
     * pieces are large never rests. */

    static final long NANOS_FOR_A_READ = TimeUnit.MICROSECONDS.toNanos(500);

    /** A rest adds to the lag, and with it to the risk that a key expires in the target just before a write reaches it. */
    static final long LONGEST_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    /** An event loop's timer is no finer. */
    private static final long SHORTEST_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    static final int LARGE_PIECE = 32 << 10;

    private final LongSupplier clock;
    private long beat;
    private long reads;

    /** @param clock monotonic nanoseconds */
    StreamPace(LongSupplier clock) {
        this.clock = clock;
        this.beat = clock.getAsLong();
    }

    /** For how many nanoseconds a stream is not to be read after a piece of so many bytes; 0 for no rest. */
    synchronized long restAfter(long bytes) {
        if (bytes >= LARGE_PIECE) {
            return 0;
        }
        long now = clock.getAsLong();
        if (now - beat >= 0) {
            beat = now - beat > LONGEST_REST_NANOS ? now : now + Math.min(LONGEST_REST_NANOS, reads * NANOS_FOR_A_READ);
            reads = 0;
        }
        reads++;
        return beat - now < SHORTEST_REST_NANOS ? 0 : beat - now;
    }
}
