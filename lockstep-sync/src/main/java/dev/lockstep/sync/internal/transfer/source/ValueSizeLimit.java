package dev.lockstep.sync.internal.transfer.source;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.Locale;

/** The size limit for values in a key-by-key copy, which reads each value into the heap with DUMP. Pure functions. */
public final class ValueSizeLimit {

    /** The most that sync rewrites in memory, and that a server takes in one argument by default. */
    private static final long MAX_BYTES = 512L << 20;

    /** A value is in the heap several times on its way. */
    private static final int COPIES_OF_A_VALUE = 6;

    private ValueSizeLimit() {}

    /** The largest {@code MEMORY USAGE} that a key may have. */
    public static long maxBytes(long heapBytes) {
        return Math.min(MAX_BYTES, heapBytes / COPIES_OF_A_VALUE);
    }

    /** Tells the user of a key beyond {@link #maxBytes}. */
    public static String tooLargeMessage(DatabaseKey key, long sizeBytes, long heapBytes) {
        return String.format(
                Locale.ROOT,
                "The %s uses %,d MiB on the source, but a key-by-key copy holds each value in"
                        + " memory and supports at most %,d MiB. %s with --exclude",
                key,
                sizeBytes >> 20,
                maxBytes(heapBytes) >> 20,
                sizeBytes > MAX_BYTES
                        ? "Split the key, or skip it"
                        : "Increase the Java heap to " + (((sizeBytes * COPIES_OF_A_VALUE) >> 30) + 1)
                                + " GiB (-Xmx), or skip the key");
    }
}
