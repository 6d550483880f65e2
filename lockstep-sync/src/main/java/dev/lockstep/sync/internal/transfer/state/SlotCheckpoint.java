package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.key.MetadataKeys;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The offset up to which one target slot has applied the replication stream of one source shard. It is written in the same transaction as
 * the data.
 *
 * @param copyId the id of the preceding full copy; a checkpoint with another id is ignored
 * @param offset the end of the last command or transaction that the slot has applied
 */
public record SlotCheckpoint(long copyId, long offset) {

    /** Parses a stored checkpoint; null for none. Throws {@link OperatorNeededException} for any other text. */
    static @Nullable SlotCheckpoint parse(byte @Nullable [] text, MetadataKeys metadataKeys) {
        if (text == null) {
            return null;
        }
        String stored = new String(text, StandardCharsets.UTF_8);
        int colon = stored.indexOf(':');
        try {
            return new SlotCheckpoint(
                    Long.parseLong(stored.substring(0, Math.max(0, colon))),
                    Long.parseLong(stored.substring(colon + 1)));
        } catch (NumberFormatException e) {
            throw new OperatorNeededException(
                    "Invalid checkpoint \"" + stored
                            + "\" on the target; expected ID:OFFSET. Another client has written to a key with the"
                            + " prefix '" + metadataKeys.prefix() + "'. Delete all keys with that prefix to start a"
                            + " new full copy",
                    e);
        }
    }

    /** The part of the stored text that precedes the offset. */
    public static String prefix(long copyId) {
        return copyId + ":";
    }

    @Override
    public String toString() {
        return prefix(copyId) + offset;
    }
}
