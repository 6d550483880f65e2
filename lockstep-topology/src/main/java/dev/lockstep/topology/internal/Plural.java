package dev.lockstep.topology.internal;

import java.util.Locale;

/** Formats counts with regular English nouns. */
public final class Plural {

    private Plural() {}

    /** Returns, for example, "1 key" or "1,200 keys". */
    public static String of(long count, String noun) {
        return String.format(Locale.ROOT, "%,d %s%s", count, noun, count == 1 ? "" : "s");
    }
}
