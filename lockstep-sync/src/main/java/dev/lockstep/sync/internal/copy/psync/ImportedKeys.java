package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.topology.internal.KeySlot;
import java.util.BitSet;
import java.util.HashSet;
import java.util.Set;

/** A bounded sample of the keys that an atomic slot import has written and not deleted. Must not be changed once the import has ended. */
final class ImportedKeys {

    private static final int MAX_BYTES = 1 << 20;

    private final BitSet slots;
    private final Set<DatabaseKey> keys = new HashSet<>();
    private long bytes;
    private boolean complete = true;

    ImportedKeys(BitSet slots) {
        this.slots = slots;
    }

    /** Ignores a command on other slots. */
    void apply(int database, RespCommand args) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == null) {
            markIncomplete();
            return;
        }
        for (int keyIndex : command.keyPositions().indexesOrEmpty(args)) {
            DatabaseKey key = new DatabaseKey(database, args.view(keyIndex));
            if (!ReplicatedCommand.isDelete(args)) {
                add(key);
            } else if (keys.remove(key)) {
                bytes -= heapBytes(key);
            }
        }
    }

    /** Ignores a key of another slot. */
    void add(DatabaseKey key) {
        byte[] name = key.bytes();
        if (!slots.get(KeySlot.of(name))) {
            return;
        }
        if (bytes >= MAX_BYTES) {
            markIncomplete();
        } else if (keys.add(DatabaseKey.of(key.database(), name))) {
            bytes += heapBytes(key);
        }
    }

    private static long heapBytes(DatabaseKey key) {
        return (long) MemoryBudget.LISTED_KEY_BYTES + key.name().remaining();
    }

    void markIncomplete() {
        complete = false;
    }

    /** Whether the sample has all keys of the import. */
    boolean isComplete() {
        return complete;
    }

    boolean contains(DatabaseKey key) {
        return keys.contains(key);
    }

    BitSet slots() {
        return slots;
    }
}
