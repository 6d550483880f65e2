package dev.lockstep.sync.internal.transfer.server;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Measures the round-trip time of one connection from the requests that it carries anyway. Its event loop writes, and any thread may read.
 */
final class RoundTripEstimator {
    /* Only the quickest of the latest replies counts: a slow one shows a slow command or a busy machine. */

    /** No network is slower. A server that always takes longer is overloaded. */
    private static final long MAX_MILLIS = 1_000;

    private final LongSupplier nanoClock;
    private final long[] samplesMillis = new long[8];
    private int next;
    private boolean isTiming;
    private long sentAtNanos;
    private volatile RoundTripTime estimate = RoundTripTime.ZERO;

    RoundTripEstimator(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        Arrays.fill(samplesMillis, MAX_MILLIS);
    }

    /** A request has been sent that waits behind no other. */
    void onSent() {
        isTiming = true;
        sentAtNanos = nanoClock.getAsLong();
    }

    void onReply() {
        if (isTiming) {
            isTiming = false;
            samplesMillis[next] =
                    Math.min(MAX_MILLIS, TimeUnit.NANOSECONDS.toMillis(nanoClock.getAsLong() - sentAtNanos));
            next = (next + 1) % samplesMillis.length;
            estimate = new RoundTripTime(Arrays.stream(samplesMillis).min().orElseThrow());
        }
    }

    RoundTripTime estimate() {
        return estimate;
    }
}
