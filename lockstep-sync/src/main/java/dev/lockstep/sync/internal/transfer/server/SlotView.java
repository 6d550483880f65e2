package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.NodeLine;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;

/**
 * The slots as one primary of a Redis Cluster sees them. Must not be changed.
 *
 * @param id the primary's node id; empty if the node is a replica
 * @param owned the slots that it serves
 * @param migrating its migrating slots, each with the id of the destination
 * @param importing its importing slots, each with the id of the origin
 * @param others the slots of the other nodes by their ids, as far as this one knows
 */
public record SlotView(
        String id,
        BitSet owned,
        Map<Integer, String> migrating,
        Map<Integer, String> importing,
        Map<String, BitSet> others) {

    /**
     * Reads the text of {@code CLUSTER NODES}.
     *
     * @throws IllegalArgumentException if it is something else, with what was seen
     */
    public static SlotView parse(String nodes) {
        NodeLine own = null;
        Map<String, BitSet> others = new HashMap<>();
        for (NodeLine line : NodeLine.parseAll(nodes)) {
            if (line.isMyself()) {
                own = line;
            } else {
                others.put(line.id(), line.slots());
            }
        }
        return own == null
                ? new SlotView("", new BitSet(), Map.of(), Map.of(), others)
                : new SlotView(own.isPrimary() ? own.id() : "", own.slots(), own.migrating(), own.importing(), others);
    }

    /**
     * Reads a node's reply to {@code CLUSTER NODES}.
     *
     * @throws RetryLaterException if it is something else
     */
    public static SlotView of(Reply nodes, NodeAddress node) throws RetryLaterException {
        try {
            return parse(String.valueOf(nodes.string()));
        } catch (IllegalArgumentException e) {
            throw new RetryLaterException(Message.of("sync.server.slots-unknown", node, Message.from(e)));
        }
    }

    /** This view, with the primary's own slots limited to the given ones. */
    public SlotView restrictedTo(BitSet slots) {
        BitSet both = (BitSet) owned.clone();
        both.and(slots);
        return new SlotView(id, both, restrictedTo(slots, migrating), restrictedTo(slots, importing), others);
    }

    private static Map<Integer, String> restrictedTo(BitSet slots, Map<Integer, String> moves) {
        Map<Integer, String> kept = new HashMap<>(moves);
        kept.keySet().removeIf(slot -> !slots.get(slot));
        return kept;
    }

    public boolean isPrimary() {
        return !id.isEmpty();
    }

    public BitSet ownedOrImporting() {
        BitSet ownedOrImporting = (BitSet) owned.clone();
        importing.keySet().forEach(ownedOrImporting::set);
        return ownedOrImporting;
    }

    /** Whether no slot is migrating or importing. */
    public boolean isStable() {
        return migrating.isEmpty() && importing.isEmpty();
    }

    public boolean ownsOrImports(int slot) {
        return owned.get(slot) || importing.containsKey(slot);
    }

    /** Whether this primary has given a slot to that node, or is migrating it there. */
    public boolean migratesOrMigratedTo(int slot, String nodeId) {
        return nodeId.equals(migrating.get(slot)) || hasMigratedTo(slot, nodeId);
    }

    /** Whether it has given a slot to that node, and will not write to it again. */
    public boolean hasMigratedTo(int slot, String nodeId) {
        BitSet theirSlots = others.get(nodeId);
        return !owned.get(slot) && !migrating.containsKey(slot) && theirSlots != null && theirSlots.get(slot);
    }
}
