package dev.lockstep.sync.internal.key;

import dev.lockstep.topology.SlotRange;
import java.util.ArrayList;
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
        List<SlotRange> ranges = new ArrayList<>();
        for (String range : parts[5].strip().split(" ", -1)) {
            String[] bounds = range.split("-", -1);
            ranges.add(new SlotRange(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1])));
        }
        return new SlotImport(parts[0], parts[1], List.copyOf(ranges));
    }

    public BitSet slotSet() {
        return SlotRange.toSet(slots);
    }
}
