package dev.lockstep.topology;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** The owner of each slot according to one node of a Redis Cluster, and the slots that this node is migrating or importing. */
public final class SlotTable {

    private final @Nullable String[] owners;
    private final BitSet open;

    private SlotTable(@Nullable String[] owners, BitSet open) {
        this.owners = owners;
        this.open = open;
    }

    /**
     * Reads the answer to {@code CLUSTER NODES}.
     *
     * @throws IllegalArgumentException if the text is no such answer, with what was seen
     */
    public static SlotTable parse(String clusterNodes) {
        BitSet open = new BitSet();
        clusterNodes.lines().forEach(line -> ClusterNode.readOpen(line, open));
        return new SlotTable(ClusterNodes.parse(clusterNodes).owners(), open);
    }

    /** The id of the node that is said to own a slot from 0 to 16383; null if the slot has no owner. */
    public @Nullable String owner(int slot) {
        return owners[slot];
    }

    /** The slots that the reporting node itself is migrating or importing. */
    public BitSet open() {
        return (BitSet) open.clone();
    }
}
