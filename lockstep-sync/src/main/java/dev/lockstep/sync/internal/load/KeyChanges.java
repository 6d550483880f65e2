package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.apply.SnapshotKeys;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.file.DataFile;
import dev.lockstep.sync.internal.file.SoundData;
import dev.lockstep.sync.internal.file.SoundFile;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.IntFunction;

/** Learns which keys the files of a server create and delete, in their order. It sees no values. */
interface KeyChanges {

    /** The key is written. If that takes its last element, only the server knows that it is gone. */
    void written(DatabaseKey key);

    /** @param expireAt milliseconds since 1970; negative if the key does not expire */
    default void written(DatabaseKey key, long expireAt) {
        written(key);
    }

    default void deleted(DatabaseKey key) {}

    /** @param database -1 for all */
    default void flushed(int database) {}

    default void read(SoundData server, CommandNames names, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        for (SoundFile file : server.files()) {
            try {
                if (file.hasSnapshot()) {
                    new SnapshotKeys(file.snapshot()).forEachWithExpiry(this::written);
                }
                CommandStream stream = file.commands();
                for (Unit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                    for (int i = 0; i < unit.count(); i++) {
                        command(unit.database(i), names.resolved(unit.command(i)));
                    }
                    progress.advance(0);
                }
                file.file().freeCursors();
            } catch (IOException e) {
                throw DataFile.failure(file.file().path(), e);
            }
        }
    }

    private void command(int database, CommandWords words) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(words);
        try {
            if (command != null) {
                known(command, database, words);
            } else {
                unknown(database, words);
            }
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            // the check of the file names the malformed command
        }
    }

    /** A module's command. */
    default void unknown(int database, CommandWords words) throws RetryLaterException, InterruptedException {
        if (!words.name().contains("FT.")) { // a search index has a name, but is no key
            written(DatabaseKey.of(database, words.bytes(1)));
        }
    }

    default void known(ReplicatedCommand command, int database, CommandWords words) {
        IntFunction<DatabaseKey> key = place -> DatabaseKey.of(database, words.bytes(place));
        switch (command) {
            case FLUSHALL -> flushed(-1);
            case FLUSHDB -> flushed(database);
            case DEL, UNLINK, GETDEL, DELEX, DELIFEQ ->
                Arrays.stream(command.keys().of(words)).mapToObj(key).forEach(this::deleted);
            case RENAME, RENAMENX -> {
                deleted(key.apply(1));
                written(key.apply(2));
            }
            case MOVE -> {
                deleted(key.apply(1));
                written(DatabaseKey.of(EffectDecision.otherDatabase(command, words), words.bytes(1)));
            }
            case COPY -> {
                int other = EffectDecision.otherDatabase(command, words);
                written(DatabaseKey.of(other < 0 ? database : other, words.bytes(2)));
            }
            case EVAL, EVALSHA ->
                ForeignWrites.keysOfScript(words).forEach(name -> written(DatabaseKey.of(database, name)));
            default -> Arrays.stream(command.written(words)).mapToObj(key).forEach(this::written);
        }
    }
}
