package dev.lockstep.doctor;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.decide.SlotTable;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The slots of a Redis Cluster that are migrating from one node to another, and those whose owner is in dispute.
 *
 * @param migrating by the address of the node that gives them away or takes them
 * @param disputed by the address of the node that names another owner than most do
 */
record SlotAnomalies(Map<String, BitSet> migrating, Map<String, BitSet> disputed) {

    /** @param reported each node's table, by the node's address */
    static SlotAnomalies of(Map<String, SlotTable> reported) {
        Map<String, SlotTable> tables = new TreeMap<>(reported);
        Map<String, BitSet> migrating = new TreeMap<>();
        Map<String, BitSet> disputed = new TreeMap<>();
        BitSet rangeStarts = new BitSet();
        // borders() are the slots at which the owner changes, and open() the slots being migrated or imported.
        tables.forEach((node, table) -> {
            table.borders().forEach(rangeStarts::set);
            if (!table.open().isEmpty()) {
                migrating.put(node, table.open());
            }
        });
        rangeStarts.set(SlotRange.ALL.size());
        // Within each range between two borders, every node reports a single owner, so checking its first slot is
        // enough.
        for (int slot = 0, end; (end = rangeStarts.nextSetBit(slot + 1)) > 0; slot = end) {
            String majorityOwner = majorityOwner(tables, slot);
            for (Map.Entry<String, SlotTable> node : tables.entrySet()) {
                if (!majorityOwner.equals(String.valueOf(node.getValue().owner(slot)))) {
                    disputed.computeIfAbsent(node.getKey(), _ -> new BitSet()).set(slot, end);
                }
            }
        }
        return new SlotAnomalies(migrating, disputed);
    }

    /** The owner that most nodes name; among equals the one that is named first. */
    private static String majorityOwner(Map<String, SlotTable> tables, int slot) {
        Map<String, Integer> votes = new HashMap<>();
        String majorityOwner = "";
        for (SlotTable table : tables.values()) {
            String owner = String.valueOf(table.owner(slot));
            int count = votes.merge(owner, 1, Integer::sum);
            if (count > votes.getOrDefault(majorityOwner, 0)) {
                majorityOwner = owner;
            }
        }
        return majorityOwner;
    }

    /** Only the anomalies that the earlier sample has too. */
    SlotAnomalies intersect(SlotAnomalies before) {
        return new SlotAnomalies(common(migrating, before.migrating), common(disputed, before.disputed));
    }

    private static Map<String, BitSet> common(Map<String, BitSet> current, Map<String, BitSet> before) {
        Map<String, BitSet> common = new TreeMap<>();
        current.forEach((node, slots) -> {
            BitSet both = (BitSet) slots.clone();
            both.and(before.getOrDefault(node, new BitSet()));
            if (!both.isEmpty()) {
                common.put(node, both);
            }
        });
        return common;
    }
}
