package dev.lockstep.doctor;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.SlotTable;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;

/**
 * The slots of a Redis Cluster that are migrating from one node to another, and those whose owner is in dispute.
 *
 * @param open by the address of the node that gives them away or takes them
 * @param disputed by the address of the node that names another owner than most do
 */
record SlotDoubts(Map<String, BitSet> open, Map<String, BitSet> disputed) {

    /** @param reported each node's table, by the node's address */
    static SlotDoubts of(Map<String, SlotTable> reported) {
        Map<String, SlotTable> tables = new TreeMap<>(reported);
        Map<String, BitSet> open = new TreeMap<>();
        Map<String, BitSet> disputed = new TreeMap<>();
        BitSet borders = new BitSet();
        tables.forEach((node, table) -> {
            table.borders().forEach(borders::set);
            if (!table.open().isEmpty()) {
                open.put(node, table.open());
            }
        });
        borders.set(SlotRange.ALL.size());
        for (int slot = 0, end; (end = borders.nextSetBit(slot + 1)) > 0; slot = end) {
            String usual = usual(tables, slot);
            for (Map.Entry<String, SlotTable> node : tables.entrySet()) {
                if (!usual.equals(String.valueOf(node.getValue().owner(slot)))) {
                    disputed.computeIfAbsent(node.getKey(), t -> new BitSet()).set(slot, end);
                }
            }
        }
        return new SlotDoubts(open, disputed);
    }

    /** The owner that most nodes name; among equals the one that is named first. */
    private static String usual(Map<String, SlotTable> tables, int slot) {
        Map<String, Integer> votes = new HashMap<>();
        String usual = "";
        for (SlotTable table : tables.values()) {
            String owner = String.valueOf(table.owner(slot));
            int now = votes.merge(owner, 1, Integer::sum);
            if (now > votes.getOrDefault(usual, 0)) {
                usual = owner;
            }
        }
        return usual;
    }

    /** Only the doubts that existed before, too. */
    SlotDoubts since(SlotDoubts before) {
        return new SlotDoubts(common(open, before.open), common(disputed, before.disputed));
    }

    private static Map<String, BitSet> common(Map<String, BitSet> now, Map<String, BitSet> before) {
        Map<String, BitSet> common = new TreeMap<>();
        now.forEach((node, slots) -> {
            BitSet both = (BitSet) slots.clone();
            both.and(before.getOrDefault(node, new BitSet()));
            if (!both.isEmpty()) {
                common.put(node, both);
            }
        });
        return common;
    }
}
