package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.command.UnitSource;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.file.DataFile;
import dev.lockstep.format.internal.file.VerifiedFile;
import dev.lockstep.format.internal.file.VerifiedServerData;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.target.Databases;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.IntFunction;

/** Visits, in order, the keys that a server's RDB and AOF files write and delete. It sees no values. */
interface KeyChangeVisitor {

    /** Called for each write, even one that deletes the key by removing its last element, which cannot be seen without the value. */
    void onWrite(DatabaseKey key);

    /** @param expireAtMillis milliseconds since 1970; negative if the key does not expire */
    default void onWrite(DatabaseKey key, long expireAtMillis) {
        onWrite(key);
    }

    default void onDelete(DatabaseKey key) {}

    default void onFlush(Databases databases) {}

    default void visitFiles(VerifiedServerData server, CommandResolver resolver, ProgressSink progress)
            throws RetryLaterException, InterruptedException {
        for (VerifiedFile file : server.files()) {
            try {
                if (file.hasSnapshot()) {
                    new SnapshotInspector(file.snapshot()).forEachWithExpiry(this::onWrite);
                }
                UnitSource stream = file.commands();
                for (ReplicationUnit unit = stream.next(0); unit != null; unit = stream.next(0)) {
                    for (int i = 0; i < unit.commandCount(); i++) {
                        dispatch(unit.database(i), resolver.resolve(unit.command(i)));
                    }
                    progress.advance(0);
                }
                file.file().freeCursors();
            } catch (IOException e) {
                throw DataFile.readFailure(file.file().path(), e);
            }
        }
    }

    private void dispatch(int database, RespCommand args) throws RetryLaterException, InterruptedException {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        try {
            if (command != null) {
                onKnownCommand(command, database, args);
            } else {
                onUnknownCommand(database, args);
            }
        } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
            // the check of the file names the malformed command
        }
    }

    /** A module's command. */
    default void onUnknownCommand(int database, RespCommand args) throws RetryLaterException, InterruptedException {
        if (!SearchCommands.isSearchCommand(args)) {
            onWrite(DatabaseKey.of(database, args.bytes(1)));
        }
    }

    default void onKnownCommand(ReplicatedCommand command, int database, RespCommand args) {
        IntFunction<DatabaseKey> keyAt = index -> DatabaseKey.of(database, args.bytes(index));
        switch (command) {
            case FLUSHALL -> onFlush(Databases.ALL);
            case FLUSHDB -> onFlush(new Databases.Only(database));
            case DEL, UNLINK, GETDEL, DELEX, DELIFEQ ->
                Arrays.stream(command.keyPositions().indexesIn(args))
                        .mapToObj(keyAt)
                        .forEach(this::onDelete);
            case RENAME, RENAMENX -> {
                onDelete(keyAt.apply(1));
                onWrite(keyAt.apply(2));
            }
            case MOVE -> {
                onDelete(keyAt.apply(1));
                onWrite(DatabaseKey.of(EffectDecision.destinationDatabaseOf(command, args), args.bytes(1)));
            }
            case COPY ->
                onWrite(DatabaseKey.of(EffectDecision.writtenDatabaseOf(command, args, database), args.bytes(2)));
            case EVAL, EVALSHA ->
                OpaqueCommandForwarder.keysOfScript(args).forEach(name -> onWrite(DatabaseKey.of(database, name)));
            default ->
                Arrays.stream(command.writtenKeyIndexes(args)).mapToObj(keyAt).forEach(this::onWrite);
        }
    }
}
