package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.transfer.source.SlotHistory;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds the keys that a shard's stream uses again after deleting them, by reading ahead in its spool. Such a deletion was real, and not a
 * move by MIGRATE. Only keys of slots that may have been leaving are tracked. Confined to one thread.
 */
final class ReusedKeys {

    private final Generation generation;
    private final SlotHistory slots;
    private final Map<DatabaseKey, Long> lastUseOffsets = new HashMap<>();
    private KeyHashSet deleted;
    private @Nullable CommandStream stream;
    private long offset = -1;

    ReusedKeys(Generation generation, SlotHistory slots) {
        this.generation = generation;
        this.slots = slots;
        this.deleted = KeyHashes.newSet();
    }

    /** Reads from a unit up to an offset, and returns whether the spool reaches that far. Units must come in stream order. */
    boolean readAhead(ReplicationUnit from, long endOffset) throws IOException, InterruptedException {
        CommandStream ahead = stream;
        if (ahead == null || offset < from.endOffset()) { // the copy has overtaken this reader, so reopen the stream
            ahead = generation.commandsFrom(from.endOffset(), from.databaseAfter());
            stream = ahead;
            lastUseOffsets.clear();
            deleted = KeyHashes.newSet();
            append(from);
        }
        while (offset < endOffset) {
            ReplicationUnit unit = ahead.next(0);
            if (unit == null) {
                return false;
            }
            append(unit);
        }
        return true;
    }

    private void append(ReplicationUnit unit) {
        offset = unit.endOffset();
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(args);
            // A key that a module's command has created is found by its next deletion.
            if (command == null) {
                continue;
            }
            for (int index : command.keyPositions().indexesOrEmpty(args)) {
                if (slots.migrationAt(args.slot(index), offset) == null) {
                    continue;
                }
                if (deleted.contains(unit.database(i), args.view(index))) {
                    lastUseOffsets.put(DatabaseKey.of(unit.database(i), args.bytes(index)), offset);
                } else if (ReplicatedCommand.isDelete(args)) {
                    deleted.add(unit.database(i), args.view(index));
                }
            }
        }
    }

    /** Whether a command that has been read uses the key after its deletion at this offset. */
    boolean isUsedAfter(DatabaseKey key, long deletionOffset) {
        return lastUseOffsets.getOrDefault(key, deletionOffset) > deletionOffset;
    }
}
