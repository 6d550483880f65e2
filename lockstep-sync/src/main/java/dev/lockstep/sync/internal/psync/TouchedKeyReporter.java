package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.command.CommandWords;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.command.Unit;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.TouchedKeys;
import java.util.List;

/** Reports to {@link TouchedKeys} which of the selected keys a unit may have changed at the source. Thread-safe. */
final class TouchedKeyReporter {
    /* This class reads the unit's commands, not the plan. So it reports a key even if the target gets no command for it. */

    private final TouchedKeys touched;
    private final Selection selection;

    TouchedKeyReporter(TouchedKeys touched, Selection selection) {
        this.touched = touched;
        this.selection = selection;
    }

    /** Reports the keys of the commands that {@link ReplicatedCommand} lists. Only the source can name those of the others. */
    void report(Unit unit) {
        if (!touched.hasListeners()) {
            return;
        }
        for (int i = 0; i < unit.count(); i++) {
            ReplicatedCommand command = ReplicatedCommand.of(unit.command(i));
            if (command != null) {
                try {
                    report(command, unit.database(i), unit.command(i));
                } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException malformed) {
                    touched.everything();
                }
            }
        }
    }

    /** Reports the keys that the source has named for a command. */
    void report(int database, List<byte[]> keys) {
        if (touched.hasListeners()) {
            keys.forEach(key -> report(database, key));
        }
    }

    private void report(ReplicatedCommand command, int database, CommandWords words) {
        switch (command) {
            case FLUSHDB -> reportDatabases(database, database);
            case SWAPDB -> reportDatabases(Math.toIntExact(words.number(1)), Math.toIntExact(words.number(2)));
            case FLUSHALL, SFLUSH, CLUSTER_FLUSHSLOT, TRIMSLOTS, CLUSTER_SYNCSLOTS -> touched.everything();
            case MOVE -> {
                report(database, words.bytes(1));
                report(EffectDecision.otherDatabase(command, words), words.bytes(1));
            }
            case COPY -> {
                int other = EffectDecision.otherDatabase(command, words);
                report(database, words.bytes(1));
                report(other < 0 ? database : other, words.bytes(2));
            }
            default -> {
                // All keys, not only the destination: a key too many costs one comparison, a key too few a wrong
                // verdict.
                for (int place : command.keys().of(words)) {
                    report(database, words.bytes(place));
                }
            }
        }
    }

    private void reportDatabases(int one, int other) {
        if (selection.hasDatabase(one) || selection.hasDatabase(other)) {
            touched.everything();
        }
    }

    private void report(int database, byte[] key) {
        if (selection.copies(DatabaseKey.of(database, key))) {
            touched.key(database, key);
        }
    }
}
