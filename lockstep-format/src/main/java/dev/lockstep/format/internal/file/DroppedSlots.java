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
 * Finds the keys and commands in a shard's files that an export must drop: those in slots of other shards, as from an unfinished import,
 * and those in slots that a later {@code TRIMSLOTS} empties. Confined to one thread.
 *
 * <p>A first pass over the files calls the {@code on} methods, and a second pass asks the {@code drops} methods. Both number the commands
 * from 1 through all files; the snapshot counts as 0.
 */
public final class DroppedSlots {

    private final @Nullable BitSet ownSlots;
    private final Map<Integer, Long> lastTrimBySlot = new HashMap<>();
    private boolean dropsNothing = true;

    /** @param ownSlots null if unknown */
    DroppedSlots(@Nullable BitSet ownSlots) {
        this.ownSlots = ownSlots == null || ownSlots.cardinality() == KeySlot.COUNT ? null : ownSlots;
    }

    void onSnapshotKey(RdbString key) {
        dropsNothing = dropsNothing && (ownSlots == null || !dropsSnapshotKey(key));
    }

    void onCommand(RespCommand args, long number) {
        if (args.argEquals(0, "TRIMSLOTS")) {
            try {
                SlotRange.toSet(EffectDecision.slotRanges(args)).stream()
                        .forEach(slot -> lastTrimBySlot.put(slot, number));
                dropsNothing = false;
            } catch (IndexOutOfBoundsException | IllegalArgumentException | ArithmeticException e) {
                // the check of the file names the malformed command
            }
        }
        dropsNothing = dropsNothing && (ownSlots == null || !dropsCommand(args, number));
    }

    public boolean isEmpty() {
        return dropsNothing;
    }

    public boolean dropsSnapshotKey(RdbString key) {
        return drops(key.slot(), 0);
    }

    public boolean dropsCommand(RespCommand args, long number) {
        // A module's command has its key first.
        boolean isModuleWrite =
                ReplicatedCommand.of(args) == null && args.argCount() > 1 && !SearchCommands.isSearchCommand(args);
        int slot = isModuleWrite ? args.slot(1) : ReplicatedCommand.slotOf(args);
        // Of the commands without keys, only TRIMSLOTS is dropped, since the data that it would remove is gone already.
        return slot < 0 ? args.argEquals(0, "TRIMSLOTS") : drops(slot, number);
    }

    private boolean drops(int slot, long number) {
        return (ownSlots != null && !ownSlots.get(slot)) || number < lastTrimBySlot.getOrDefault(slot, 0L);
    }
}
