package dev.lockstep.format.internal.rdb;

import java.util.Arrays;
import java.util.Locale;
import java.util.stream.Collectors;

/** A part of a value that an older target cannot hold. A copy stops at it, unless the user has allowed the loss with {@code --lose}. */
public enum Loss {
    /** Fields of a hash no longer expire. */
    FIELD_EXPIRY(
            "hash field TTLs",
            "Sync deletes expired fields from the target. Once sync stops, the remaining fields never expire"),
    /** Members of a set no longer expire. */
    MEMBER_EXPIRY(
            "set member TTLs",
            "Sync deletes expired members from the target. Once sync stops, the remaining members never expire"),
    /** Entries of a stream that a consumer released with XNACK. */
    RELEASED_ENTRIES(
            "pending stream entries released by XNACK",
            "On the target, these entries stay assigned to the placeholder consumer '" + Loss.STAND_IN_CONSUMER
                    + "' or to the consumer that released them, until claimed with XAUTOCLAIM or XCLAIM"),
    /** The IDs with which XADD … IDMP detects a duplicate message. */
    DUPLICATE_IDS(
            "stream deduplication IDs (XADD IDMP)",
            "The target will add a duplicate entry if a producer resends a message");

    /** Gets the entries that XNACK released: older servers know no pending entry without a consumer, and Valkey refuses one. */
    public static final String STAND_IN_CONSUMER = "lockstep-released";

    private final String description;
    private final String effect;

    Loss(String description, String effect) {
        this.description = description;
        this.effect = effect;
    }

    /** Describes the part that is lost, for messages. */
    public String description() {
        return description;
    }

    /** Says that the loss happened. It names no key, so that it is shown once. */
    public String warning() {
        return "The source has " + description + ", which the target does not support (accepted with --lose "
                + optionValue() + "). " + effect;
    }

    /** The value that {@code --lose} takes. */
    public String optionValue() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /** @throws IllegalArgumentException if no loss has this option value */
    public static Loss named(String optionValue) {
        for (Loss loss : values()) {
            if (loss.optionValue().equalsIgnoreCase(optionValue.strip().replace('_', '-'))) {
                return loss;
            }
        }
        throw new IllegalArgumentException("Invalid value '" + optionValue + "' for --lose: expected one of "
                + Arrays.stream(values()).map(Loss::optionValue).collect(Collectors.joining(", ")));
    }
}
