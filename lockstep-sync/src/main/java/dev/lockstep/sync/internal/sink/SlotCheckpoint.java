package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.key.OwnKeys;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * How far one slot of the target has come in the stream of one source shard. It is written in the same transaction as the data.
 *
 * @param copyId of the preceding full copy; a checkpoint with another id is ignored
 * @param offset the end of the last unit that the slot holds
 */
public record SlotCheckpoint(long copyId, long offset) {

    /** Parses a stored checkpoint; null for none. Throws {@link OperatorNeededException} for any other text. */
    static @Nullable SlotCheckpoint parse(byte @Nullable [] text, OwnKeys own) {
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
                    "A checkpoint in the target says \"" + stored
                            + "\"; expected COPY:OFFSET. Somebody has written to a key that begins with "
                            + own.prefix() + ". Delete these keys for a new full copy",
                    e);
        }
    }

    /** What stands before the offset in the text. */
    public static String beginning(long copyId) {
        return copyId + ":";
    }

    @Override
    public String toString() {
        return beginning(copyId) + offset;
    }
}
