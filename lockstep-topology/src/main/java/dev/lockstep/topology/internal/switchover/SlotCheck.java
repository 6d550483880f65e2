package dev.lockstep.topology.internal.switchover;

import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** Whether a replica of a Redis Cluster would take over just the slots that its primary has: a pure function of what both say. */
final class SlotCheck {
    /* A promoted replica claims the slots that it believes its primary to own, in a new epoch that no node disputes. A slot whose
     * arrival it has missed has no owner afterwards. It takes back a slot whose departure it has missed, and the new owner deletes the
     * keys that were moved there. Changes of slots travel with the bus's pings, which reach a replica within seconds. */

    private SlotCheck() {}

    /**
     * How the replica's opinion of its primary's slots differs from the primary's own, in words that follow "it"; null if it
     * does not.
     *
     * @throws IllegalArgumentException if an answer cannot be understood
     */
    static @Nullable String objection(ClusterNodes primary, ClusterNodes replica) {
        BitSet own = SlotRange.toSet(primary.myself().slots());
        BitSet believed = new BitSet();
        replica.nodes().stream()
                .filter(node -> node.id().equals(primary.myself().id()))
                .forEach(node -> believed.or(SlotRange.toSet(node.slots())));
        BitSet unheard = (BitSet) own.clone();
        unheard.andNot(believed);
        BitSet gone = (BitSet) believed.clone();
        gone.andNot(own);
        if (!unheard.isEmpty()) {
            return "has not heard yet that its primary owns " + count(unheard);
        }
        return gone.isEmpty() ? null : "has not heard yet that its primary gave up " + count(gone);
    }

    private static String count(BitSet slots) {
        int first = slots.nextSetBit(0);
        return slots.cardinality() == 1 ? "slot " + first : slots.cardinality() + " slots, such as " + first;
    }
}
