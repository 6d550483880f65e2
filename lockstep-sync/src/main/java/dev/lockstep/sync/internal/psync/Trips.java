package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.server.Distance;

/** The round trips from the copy of a shard to both sides. */
record Trips(Distance source, Distance target) {

    private static final long FAR_MILLIS = 20;

    Distance both() {
        return new Distance(source.millis() + target.millis());
    }

    boolean isFar() {
        return both().millis() >= FAR_MILLIS;
    }

    /**
     * How long the distance alone may delay a write. It waits for the batch before it, and then for its own. While the copy is behind,
     * each of the two also asks the target about its keys, adds grace, stores doubts, and asks the source where it stands.
     */
    long allowanceMillis() {
        return 10 * target.millis() + 4 * source.millis();
    }
}
