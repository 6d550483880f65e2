package dev.lockstep.sync;

import dev.lockstep.sync.internal.key.OwnKeys;
import java.nio.ByteBuffer;

/**
 * How far a slot of a target has come in the stream of one source shard.
 *
 * @deprecated Internal; kept only for programs that already use it.
 */
@Deprecated
public record Checkpoint(long generation, long offset) {

    /** Whether a key is one that a copy keeps for itself in database 0 of its target. */
    public static boolean isOwn(ByteBuffer key) {
        return OwnKeys.has(key);
    }

    @Override
    public String toString() {
        return generation + ":" + offset;
    }
}
