package dev.lockstep.readthrough.internal.protocol;

import org.jspecify.annotations.Nullable;

/**
 * The text that a command found at a key of Redis.
 *
 * @param text null if the key is missing
 * @param history in which that was seen; empty if it is not known, or if the server did not answer
 */
public record SeenEntry(@Nullable String text, String history) {

    /** Redis did not answer, or its slot is migrating. */
    public static final SeenEntry NOTHING = new SeenEntry(null, "");
}
