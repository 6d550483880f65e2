package dev.lockstep.sync.internal.server;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Measures the distance of one connection by the requests that it carries anyway. Its event loop writes, and any thread may read. */
final class RoundTrips {
    /* Only the quickest of the latest replies counts: a slow one shows a slow command or a busy machine. */

    /** No network is slower. A server that always takes longer is overloaded. */
    private static final long MOST_MILLIS = 1_000;

    private final LongSupplier clock;
    private final long[] latest = new long[8];
    private int next;
    private boolean isTiming;
    private long sentAt;
    private volatile Distance distance = Distance.NONE;

    /** @param clock monotonic nanoseconds */
    RoundTrips(LongSupplier clock) {
        this.clock = clock;
        Arrays.fill(latest, MOST_MILLIS);
    }

    /** A request has been sent that waits behind no other. */
    void sent() {
        isTiming = true;
        sentAt = clock.getAsLong();
    }

    /** A reply has arrived. */
    void answered() {
        if (isTiming) {
            isTiming = false;
            latest[next] = Math.min(MOST_MILLIS, TimeUnit.NANOSECONDS.toMillis(clock.getAsLong() - sentAt));
            next = (next + 1) % latest.length;
            distance = new Distance(Arrays.stream(latest).min().orElseThrow());
        }
    }

    Distance distance() {
        return distance;
    }
}
