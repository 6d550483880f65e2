package dev.lockstep.sync.internal.key;

import java.util.Locale;

/** Formats a count with its noun for messages. */
public final class CountText {

    private CountText() {}

    /** Returns, for example, "1 key" or "1,000 keys". The noun must have a regular plural. */
    public static String of(long count, String noun) {
        return String.format(Locale.ROOT, "%,d %s%s", count, noun, count == 1 ? "" : "s");
    }
}
