package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.server.ServerConnection;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import org.jspecify.annotations.Nullable;

/** Keeps facts about a copy in the target, where older releases do not look. Confined to one thread. */
public final class CopyNotes {
    /* They are fields of the checkpoints' hash of slot 0. Every release reads only the fields of that hash that it knows, and removes
     * the hash at a cut-over. */

    public enum Note {
        /** For each shard: its primary's run id when the shard's copy was last live. */
        LIVE(true),
        /** For each shard: that primary's {@code master_replid2} at the same time. */
        PARENT(true),
        /** For each shard: how many keys each server of the target had evicted when its full copy began. */
        EVICTED(true),
        /** The addresses that the user had given for the source when a shard was last live. */
        SOURCE(false),
        /** The number and the server of a shard that has lost its data, until the user accepts that or the shard is live. */
        LOST(false);

        private final boolean ofShard;

        Note(boolean ofShard) {
            this.ofShard = ofShard;
        }
    }

    private final ServerConnection records;
    private final String key;
    private final int shardNumber;

    /** For the notes of the whole copy. */
    public CopyNotes(TargetStore store) {
        this(store, 0);
    }

    /** For the notes of the whole copy and of one source shard. */
    public CopyNotes(TargetStore store, int shardNumber) {
        this.records = store.records();
        this.key = store.own().checkpoints(0);
        this.shardNumber = shardNumber;
    }

    public @Nullable String read(Note note) throws RetryLaterException, InterruptedException {
        return records.ask("HGET", key, field(note)).string();
    }

    public void write(Note note, String text) throws RetryLaterException, InterruptedException {
        records.ask("HSET", key, field(note), text);
    }

    public void remove(Note note) throws RetryLaterException, InterruptedException {
        records.ask("HDEL", key, field(note));
    }

    private String field(Note note) {
        return note.ofShard ? TargetStore.field(shardNumber) + ":" + note : note.name();
    }
}
