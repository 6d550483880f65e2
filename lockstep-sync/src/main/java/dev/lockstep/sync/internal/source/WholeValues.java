package dev.lockstep.sync.internal.source;

import dev.lockstep.sync.internal.key.DatabaseKey;
import java.util.Locale;

/** The limit on a value that a copy key by key reads as a whole. Pure functions. */
public final class WholeValues {

    /** The most that sync rewrites in memory, and that a server takes in one argument by default. */
    private static final long MOST_BYTES = 512L << 20;

    /** A value is in the heap several times on its way. */
    private static final int COPIES_OF_A_VALUE = 6;

    private WholeValues() {}

    /** The largest {@code MEMORY USAGE} that a key may have. */
    public static long mostBytes(long heapBytes) {
        return Math.min(MOST_BYTES, heapBytes / COPIES_OF_A_VALUE);
    }

    /** Tells the user of a key beyond {@link #mostBytes}. */
    public static String tooLarge(DatabaseKey key, long size, long heapBytes) {
        return String.format(
                Locale.ROOT,
                "The %s takes %,d MiB at the source. A copy key by key reads each value as a whole, up to %,d MiB. %s it"
                        + " out with --exclude",
                key,
                size >> 20,
                mostBytes(heapBytes) >> 20,
                size > MOST_BYTES
                        ? "Split it, or leave"
                        : "Give Java a heap of " + (((size * COPIES_OF_A_VALUE) >> 30) + 1) + " GiB (-Xmx), or leave");
    }
}
