package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** Checks before a Redis Cluster switchover that a replica and its primary agree on which slots the primary owns. */
final class SlotCheck {
    /* A promoted replica claims the slots that its own map assigns to its primary, in a new epoch that wins everywhere. A slot that the
     * primary gained without its knowledge is left without an owner. A slot that the primary gave away is taken back, and the new owner
     * deletes the migrated keys. Gossip brings slot changes to a replica within seconds. */

    private SlotCheck() {}

    /**
     * Compares the two nodes' {@code CLUSTER NODES}. Returns the difference as a phrase that follows the replica's address; null if there
     * is none.
     *
     * @throws IllegalArgumentException if a reply is malformed
     */
    static @Nullable String objection(ClusterNodes primary, ClusterNodes replica) {
        BitSet owned = SlotRange.toSet(primary.myself().slots());
        BitSet replicaView = new BitSet();
        replica.nodes().stream()
                .filter(node -> node.id().equals(primary.myself().id()))
                .forEach(node -> replicaView.or(SlotRange.toSet(node.slots())));
        BitSet missingSlots = (BitSet) owned.clone();
        missingSlots.andNot(replicaView);
        BitSet staleSlots = (BitSet) replicaView.clone();
        staleSlots.andNot(owned);
        if (!missingSlots.isEmpty()) {
            return "is still unaware that its primary owns " + describe(missingSlots);
        }
        return staleSlots.isEmpty() ? null : "is still unaware that its primary no longer owns " + describe(staleSlots);
    }

    private static String describe(BitSet slots) {
        int first = slots.nextSetBit(0);
        return slots.cardinality() == 1 ? "slot " + first : slots.cardinality() + " slots, such as " + first;
    }
}
