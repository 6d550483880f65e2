package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Reads and writes single facts that a copy keeps in the target beside its records. Confined to one thread. */
public final class CopyMetadata {
    /* They are fields of the checkpoint hash of slot 0. Unlike in the records, a new field there does not disturb older releases: each
     * reads only the fields that it knows, and removes the whole hash at a cut-over. */

    public enum Field {
        /** For each shard: its primary's run id when the shard's copy was last live. */
        LIVE(true),
        /** For each shard: that primary's {@code master_replid2} at the same time. */
        PARENT(true),
        /** For each shard: how many keys each server of the target had evicted when its full copy began. */
        EVICTED(true),
        /** For each shard: the epoch millisecond up to which the target has the writes of its primary. */
        SYNCED(true),
        /** For each shard: the epoch millisecond at which its copy last became live. */
        LIVE_AT(true),

        /** How many write commands each target server had run when the copy stopped. It reveals other writers at the next start. */
        STOP_CALLS(false),

        /** The number of the target's keys at the same time. */
        STOP_KEYS(false),

        /** Present once another client is known to have written to the target, until the user accepts the loss of those writes. */
        FOREIGN_WRITES(false),

        /** The addresses that the user had given for the source when a shard was last live. */
        SOURCE(false),
        /** The number and the server of a shard that has lost writes, until the user accepts that or the shard is live. */
        LOST(false);

        private final boolean isPerShard;

        Field(boolean isPerShard) {
            this.isPerShard = isPerShard;
        }
    }

    private final ServerConnection connection;
    private final String key;
    private final int shardNumber;

    /** Accesses the metadata of the whole copy. */
    public CopyMetadata(TargetStore store) {
        this(store, 0);
    }

    /** Accesses the metadata of the whole copy and of one source shard. */
    public CopyMetadata(TargetStore store, int shardNumber) {
        this.connection = store.connection();
        this.key = store.metadataKeys().checkpointKey(0);
        this.shardNumber = shardNumber;
    }

    public @Nullable String read(Field field) throws RetryLaterException, InterruptedException {
        return connection.call("HGET", key, fieldName(field)).string();
    }

    /** {@link Field#SYNCED}; null if it is not known. */
    public @Nullable Instant readSyncedTime() throws RetryLaterException, InterruptedException {
        String millis = read(Field.SYNCED);
        return millis != null && millis.matches("\\d{1,13}") ? Instant.ofEpochMilli(Long.parseLong(millis)) : null;
    }

    public void write(Field field, String text) throws RetryLaterException, InterruptedException {
        connection.call("HSET", key, fieldName(field), text);
    }

    /** Writes a field whose loss does no harm, without waiting for the reply. */
    public void writeAsync(Field field, String text) {
        connection.send(RespCommand.of("HSET", key, fieldName(field), text));
    }

    /** Waits until the target has executed every {@link #writeAsync}. */
    public void awaitWrites() throws RetryLaterException, InterruptedException {
        read(Field.SYNCED); // replies come in order
    }

    public void remove(Field field) throws RetryLaterException, InterruptedException {
        connection.call("HDEL", key, fieldName(field));
    }

    private String fieldName(Field field) {
        return field.isPerShard ? TargetStore.checkpointField(shardNumber) + ":" + field : field.name();
    }
}
