package dev.lockstep.format.internal.key;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.SlotMigration;
import java.util.BitSet;
import java.util.List;

/**
 * An atomic slot migration, as its destination replicates it.
 *
 * @param sourceId the node ID of the exporting primary; empty if unknown
 */
public record SlotImport(String name, String sourceId, List<SlotRange> slots) {

    /** Parses Redis' form: {@code name:source:destination:direction:state:first-last first-last}. */
    public static SlotImport ofRedisTask(String task) {
        String[] parts = task.split(":", -1);
        return new SlotImport(parts[0], parts[1], SlotRange.of(SlotMigration.parseSlots(parts[5])));
    }

    public BitSet slotSet() {
        return SlotRange.toSet(slots);
    }
}
