package dev.lockstep.readthrough.internal.cache.protocol;

import org.jspecify.annotations.Nullable;

/**
 * The content of a Redis key, with the replication ID of the server that returned it.
 *
 * @param text null if the key is missing
 * @param replicationId empty if it is unknown, or if the server did not reply
 */
public record EntryReply(@Nullable String text, String replicationId) {

    /** Redis did not answer, or its slot is migrating. */
    public static final EntryReply UNAVAILABLE = new EntryReply(null, "");

    /** False if the command has failed, or its reply cannot be attributed to a primary. */
    public boolean isUsable() {
        return !replicationId.isEmpty();
    }
}
