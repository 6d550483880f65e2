package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SlotMigrationEvent;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * Finds, in the stream of a shard that has given slots away, the <em>trailing</em> deletions: the single-key deletions that no other write
 * to their slot follows. Confined to one thread.
 *
 * <p>After an atomic migration, Valkey deletes the moved keys from their former shard, and replicates this <em>cleanup</em> as ordinary
 * deletions, which the target must not apply. Only trailing deletions can belong to it. If all keys of {@code DEL a; SET b 1; DEL b; DEL c}
 * are in one slot, the last two deletions are trailing.
 *
 * <p>An unknown command, such as a module's, does not show its slot. It never runs within a cleanup, but may follow one. So it counts as a
 * write to a slot only if another deletion in that slot follows it.
 */
final class TrailingDeletes {

    private final BitSet slots;

    /** The end offset of each slot's first trailing deletion. */
    private final Map<Integer, Long> firstOffsets = new HashMap<>();

    private long lastUnknownOffset = -1;
    private long lastOffset = -1;

    /** @param slots the slots that the shard has given away; this object takes the set over */
    TrailingDeletes(BitSet slots) {
        this.slots = slots;
    }

    static boolean isSingleDelete(ReplicationUnit unit) {
        return unit.commandCount() == 1
                && unit.command(0).argCount() == 2
                && ReplicatedCommand.isDelete(unit.command(0));
    }

    /** Units must come in stream order. */
    void append(ReplicationUnit unit) {
        for (RespCommand args : unit.commands()) {
            SlotMigrationEvent event = SlotMigrationEvent.of(args);
            int slot = ReplicatedCommand.slotOf(args);
            if (event != null) {
                slots.andNot(event.migration().slotSet()); // their later commands belong to an import
            } else if (ReplicatedCommand.of(args) == null) {
                lastUnknownOffset = unit.endOffset();
            } else if (slot >= 0 && slots.get(slot)) {
                if (isSingleDelete(unit)) {
                    lastOffset = unit.endOffset();
                    Long first = firstOffsets.get(slot);
                    boolean followsUnknownCommand = first != null && first < lastUnknownOffset;
                    if (first == null || followsUnknownCommand) {
                        firstOffsets.put(slot, lastOffset);
                    }
                } else {
                    firstOffsets.remove(slot);
                }
            }
        }
    }

    /** Whether the deletion that ends at this offset is a trailing one. */
    boolean contains(int slot, long offset) {
        return offset >= firstOffsets.getOrDefault(slot, Long.MAX_VALUE);
    }

    /** No trailing deletion ends after this offset. */
    long lastOffset() {
        return lastOffset;
    }
}
