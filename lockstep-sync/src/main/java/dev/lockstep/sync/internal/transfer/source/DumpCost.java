package dev.lockstep.sync.internal.transfer.source;

import java.util.concurrent.TimeUnit;

/**
 * Estimates how long a DUMP blocks the source, and the cooldown that limits how often a key-by-key copy reads large keys again. Pure
 * functions.
 */
public final class DumpCost {

    /** From this size on, a key has a cooldown between two reads. */
    public static final int LARGE_BYTES = 64 << 10;

    /** A key with a cooldown this long is reported to the user. */
    public static final long REPORTED_COOLDOWN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    public static final String ADVICE =
            "To avoid this lag, split the key, or skip it with --exclude. The lag does not affect a cut-over";

    /** Limits DUMP of large keys to about 4% of the source's time. The margin to the documented 5% covers costs that are not measured. */
    private static final int COOLDOWN_FACTOR = 25;

    /** Between the speeds at which a server dumps a large sorted set and compresses a large string. */
    private static final long ESTIMATED_NANOS_PER_BYTE = 4;

    private DumpCost() {}

    /** How long a DUMP of a key of this size takes, if nobody has measured it. */
    public static long estimatedNanos(long bytes) {
        return bytes * ESTIMATED_NANOS_PER_BYTE;
    }

    /** The cooldown for the large keys of a primary after it has spent this long on dumping them. */
    public static long cooldownNanos(long dumpNanos) {
        return dumpNanos * COOLDOWN_FACTOR;
    }
}
