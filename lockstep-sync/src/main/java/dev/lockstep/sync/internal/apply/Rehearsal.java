package dev.lockstep.sync.internal.apply;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.Effect;
import dev.lockstep.sync.internal.rdb.Conversion;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;

/** Receives what a load would send, in place of the target. Slots, databases and names are the target's. */
public interface Rehearsal {

    /** A key of a snapshot. */
    void value(int slot, int database, byte[] key, Conversion value, long expireAt)
            throws IOException, RetryLaterException, InterruptedException;

    /**
     * A command that writes a key of a snapshot, or a part of it.
     *
     * @param payload how many bytes of the value it has besides these words
     */
    void keyCommand(int slot, int database, CommandWords words, long payload)
            throws RetryLaterException, InterruptedException;

    /**
     * The one command that writes a whole key of a snapshot.
     *
     * @param isPlain whether it is a short string that does not expire
     */
    default void wholeKey(int slot, int database, byte[] key, boolean isPlain, long payload)
            throws RetryLaterException, InterruptedException {
        CommandWords words = isPlain ? CommandWords.of("MSET", "", "") : CommandWords.of("RESTORE", "", "0", "");
        keyCommand(slot, database, words.with(1, key), payload);
    }

    /** A command of the files. */
    void command(int slot, int database, CommandWords words) throws RetryLaterException, InterruptedException;

    /** A command of the files that concerns several slots. */
    void crossing(int database, Effect.Across effect) throws RetryLaterException, InterruptedException;
}
