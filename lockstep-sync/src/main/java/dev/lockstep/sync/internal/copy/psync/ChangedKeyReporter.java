package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import java.util.List;

/** Reports to a {@link KeyChangeNotifier} which of the copied keys a unit may have changed at the source. Thread-safe. */
final class ChangedKeyReporter {
    /* This class reads the source's commands, not those sent to the target. So it reports a key even if the target gets no command for it. */

    private final KeyChangeNotifier notifier;
    private final KeySelection selection;

    ChangedKeyReporter(KeyChangeNotifier notifier, KeySelection selection) {
        this.notifier = notifier;
        this.selection = selection;
    }

    /** Reports the keys of the commands that {@link ReplicatedCommand} lists. Only the source can name those of the others. */
    void report(ReplicationUnit unit) {
        if (!notifier.hasListeners()) {
            return;
        }
        for (int i = 0; i < unit.commandCount(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null) {
                try {
                    report(command, unit.database(i), unit.command(i));
                } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException malformed) {
                    notifier.onAllKeysChanged();
                }
            }
        }
    }

    /** Reports the keys that the source has named for a command. */
    void report(int database, List<byte[]> keys) {
        if (notifier.hasListeners()) {
            keys.forEach(key -> report(database, key));
        }
    }

    private void report(ReplicatedCommand command, int database, RespCommand args) {
        switch (command) {
            case FLUSHDB -> reportDatabases(database, database);
            case SWAPDB -> reportDatabases(Math.toIntExact(args.number(1)), Math.toIntExact(args.number(2)));
            case FLUSHALL, SFLUSH, CLUSTER_FLUSHSLOT, TRIMSLOTS, CLUSTER_SYNCSLOTS -> notifier.onAllKeysChanged();
            case MOVE -> {
                report(database, args.bytes(1));
                report(EffectDecision.destinationDatabaseOf(command, args), args.bytes(1));
            }
            case COPY -> {
                int destination = EffectDecision.writtenDatabaseOf(command, args, database);
                report(database, args.bytes(1));
                report(destination, args.bytes(2));
            }
            default -> {
                // Report all keys, not only the destination. An extra key only costs the listener one comparison, but
                // a missed key could make its result wrong.
                for (int keyIndex : command.keyPositions().indexesIn(args)) {
                    report(database, args.bytes(keyIndex));
                }
            }
        }
    }

    private void reportDatabases(int one, int other) {
        if (selection.hasDatabase(one) || selection.hasDatabase(other)) {
            notifier.onAllKeysChanged();
        }
    }

    private void report(int database, byte[] key) {
        if (selection.selectsUserKey(DatabaseKey.of(database, key))) {
            notifier.onKeyChanged(database, key);
        }
    }
}
