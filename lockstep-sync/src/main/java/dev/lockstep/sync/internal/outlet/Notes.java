package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.command.Words;
import dev.lockstep.sync.internal.server.Replies;
import dev.lockstep.sync.internal.trouble.Setback;
import org.jspecify.annotations.Nullable;

/** Keeps facts about one source shard in the target, where older releases do not look. Confined to one thread. */
public final class Notes {
    /* Every release reads the hash of a slot only by the names of its fields, and removes it at a cut-over. */

    static final String KEY = Checkpoint.key(0);

    /** What is noted. */
    public enum Note {
        /** The copy has been live. Its text is empty, or the history in which the source was found to have lost its data. */
        LIVE,
        /** How many keys each server of the target had evicted when the full copy began. */
        EVICTED
    }

    private final Replies records;
    private final int lane;

    public Notes(TargetStore store, int lane) {
        this.records = store.records();
        this.lane = lane;
    }

    public @Nullable String read(Note note) throws Setback, InterruptedException {
        return Replies.text(records.ask(Words.of("HGET", KEY, field(note))));
    }

    public void write(Note note, String text) throws Setback, InterruptedException {
        records.ask(Words.of("HSET", KEY, field(note), text));
    }

    private String field(Note note) {
        return TargetStore.field(lane) + ":" + note;
    }
}
