package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.server.RoundTripTime;

/** The round-trip times from this process to a source shard and to the target. */
record Latencies(RoundTripTime source, RoundTripTime target) {

    private static final long HIGH_LATENCY_MILLIS = 20;

    RoundTripTime total() {
        return new RoundTripTime(source.millis() + target.millis());
    }

    boolean isHigh() {
        return total().millis() >= HIGH_LATENCY_MILLIS;
    }

    /**
     * Returns how long network latency alone may delay a replicated write. The write waits for two batches: the preceding one and its own.
     * While the copy lags, a batch needs several round trips, because it also looks up its keys in the target, extends their expiry times,
     * stores the keys that may differ, and queries the source's offset.
     */
    long allowanceMillis() {
        return 10 * target.millis() + 4 * source.millis();
    }
}
