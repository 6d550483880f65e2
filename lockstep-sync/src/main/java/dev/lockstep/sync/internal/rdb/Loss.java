package dev.lockstep.sync.internal.rdb;

import java.util.Arrays;
import java.util.Locale;

/** A part of a value that an older target cannot hold. A copy stops at it, unless the user has allowed the loss by its word. */
public enum Loss {
    /** Fields of a hash no longer expire. */
    FIELD_EXPIRY("fields that expire", "The source removes them only for as long as sync runs; after that they stay"),
    /** Members of a set no longer expire. */
    MEMBER_EXPIRY("members that expire", "The source removes them only for as long as sync runs; after that they stay"),
    /** Entries of a stream that a consumer released with XNACK. */
    RELEASED_ENTRIES(
            "pending entries that XNACK released",
            "They stay pending, for the consumer " + Loss.STAND_IN_CONSUMER
                    + " or for the one that released them, until XAUTOCLAIM or XCLAIM takes them"),
    /** The IDs with which XADD … IDMP detects a duplicate message. */
    DUPLICATE_IDS(
            "IDs with which XADD IDMP detects duplicates",
            "The target adds a message again if its producer repeats it");

    /** Gets the entries that XNACK released: older servers know no pending entry without a consumer, and Valkey refuses one. */
    public static final String STAND_IN_CONSUMER = "lockstep-released";

    private final String what;
    private final String effect;

    Loss(String what, String effect) {
        this.what = what;
        this.effect = effect;
    }

    /** What a value has that can suffer this loss. */
    public String what() {
        return what;
    }

    /** Says that the loss happened. It names no key, so that it is shown once. */
    public String warning() {
        return "The source has " + what + ", which the target cannot hold (--lose " + word() + "). " + effect;
    }

    /** The word that {@code --lose} takes. */
    public String word() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** @throws IllegalArgumentException if no loss has this word */
    public static Loss named(String word) {
        for (Loss loss : values()) {
            if (loss.word().equalsIgnoreCase(word.strip().replace('_', '-'))) {
                return loss;
            }
        }
        throw new IllegalArgumentException("'" + word + "' names no loss; expected one of "
                + Arrays.stream(values()).map(Loss::word).toList());
    }
}
