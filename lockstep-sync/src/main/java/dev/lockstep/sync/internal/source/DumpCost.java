package dev.lockstep.sync.internal.source;

import java.util.concurrent.TimeUnit;

/** What it costs a source if a copy key by key reads a large key again, and how long such keys rest in return. Pure functions. */
public final class DumpCost {

    /** From this size on, a key rests between two reads. */
    public static final int LARGE_BYTES = 64 << 10;

    /** The user hears of a key that rests for this long. */
    public static final long NOTABLE_REST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    public static final String ADVICE =
            "A cut-over reads it at once. If the lag matters, split the key, or leave it out with --exclude";

    /** That makes 4% of the source's time, which leaves room below the promised 5% for what no counter shows. */
    private static final int REST_PER_WORK = 25;

    /** Between the speeds at which a server dumps a large sorted set and compresses a large string. */
    private static final long ESTIMATED_NANOS_PER_BYTE = 4;

    private DumpCost() {}

    /** How long a DUMP of a key of this size takes, if nobody has measured it. */
    public static long estimatedNanos(long bytes) {
        return bytes * ESTIMATED_NANOS_PER_BYTE;
    }

    /** How long the large keys of a primary rest after it has worked for so long on reading them. */
    public static long restNanos(long workNanos) {
        return workNanos * REST_PER_WORK;
    }
}
