package dev.lockstep.format.internal.file;

import dev.lockstep.format.internal.command.EffectDecision;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.command.SearchCommands;
import dev.lockstep.format.internal.rdb.RdbString;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds the data in a shard's files that is not the shard's at their end: that of other shards' slots, such as an unfinished import, and
 * what a later {@code TRIMSLOTS} removes. Commands are numbered from 1 through all files, and the snapshot is 0. Confined to one thread.
 */
public final class DroppedSlots {

    private final @Nullable BitSet ownSlots;
    private final Map<Integer, Long> lastTrimBySlot = new HashMap<>();
    private boolean empty = true;

    /** @param ownSlots null if unknown */
    DroppedSlots(@Nullable BitSet ownSlots) {
        this.ownSlots = ownSlots == null || ownSlots.cardinality() == KeySlot.COUNT ? null : ownSlots;
    }

    void onSnapshotKey(RdbString key) {
        empty = empty && (ownSlots == null || !dropsSnapshotKey(key));
    }

    void onCommand(RespCommand args, long number) {
        if (args.argEquals(0, "TRIMSLOTS")) {
            try {
                SlotRange.toSet(EffectDecision.slotRanges(args)).stream()
                        .forEach(slot -> lastTrimBySlot.put(slot, number));
                empty = false;
            } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
                // the check of the file names the malformed command
            }
        }
        empty = empty && (ownSlots == null || !dropsCommand(args, number));
    }

    public boolean isEmpty() {
        return empty;
    }

    public boolean dropsSnapshotKey(RdbString key) {
        return drops(key.slot(), 0);
    }

    public boolean dropsCommand(RespCommand args, long number) {
        // A module's command has its key first.
        boolean isModuleWrite =
                ReplicatedCommand.of(args) == null && args.argCount() > 1 && !SearchCommands.isSearchCommand(args);
        int slot = isModuleWrite ? args.slot(1) : ReplicatedCommand.slotOf(args);
        return slot < 0 ? args.argEquals(0, "TRIMSLOTS") : drops(slot, number);
    }

    private boolean drops(int slot, long number) {
        return (ownSlots != null && !ownSlots.get(slot)) || number < lastTrimBySlot.getOrDefault(slot, 0L);
    }
}
