package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;

/** The round-trip times from this process to a source shard and to the target. */
record Latencies(RoundTripTime source, RoundTripTime target) {

    RoundTripTime total() {
        return new RoundTripTime(source.millis() + target.millis());
    }

    /**
     * Returns how long network latency alone may delay a replicated write. The write waits for two batches: the preceding one and its own.
     * Between them the copy may also read and restore expiry times, store the keys that may differ, and read those from the source.
     */
    long allowanceMillis() {
        return 10 * target.millis() + 4 * source.millis();
    }
}
