package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.KeySlot;
import dev.lockstep.topology.internal.NodeLine;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The owner of each slot according to one node of a Redis Cluster, and the slots that this node is migrating or importing. */
public final class SlotTable {

    private static final Pattern ADDRESS = Pattern.compile("([^@,]+):([1-9]\\d{0,4})(?=[@,]|$)");

    /** The owner's node ID for each range of consecutive slots, keyed by the range's first slot; empty for an unowned range. */
    private final NavigableMap<Integer, Optional<String>> owners = new TreeMap<>();

    private final BitSet movingSlots;

    private final String clusterNodes;

    private SlotTable(@Nullable String[] owners, BitSet movingSlots, String clusterNodes) {
        this.clusterNodes = clusterNodes;
        for (int slot = 0; slot < owners.length; slot++) {
            if (slot == 0 || !Objects.equals(owners[slot], owners[slot - 1])) {
                this.owners.put(slot, Optional.ofNullable(owners[slot]));
            }
        }
        this.movingSlots = movingSlots;
    }

    /**
     * Reads the answer to {@code CLUSTER NODES}.
     *
     * @throws IllegalArgumentException if the text is no such answer, with what was seen
     */
    public static SlotTable parse(String clusterNodes) {
        return new SlotTable(
                ClusterNodes.parse(clusterNodes).ownerIdsBySlot(), NodeLine.movingSlots(clusterNodes), clusterNodes);
    }

    /** The id of the node that is said to own a slot from 0 to 16383; null if the slot has no owner. */
    public @Nullable String owner(int slot) {
        return owners.floorEntry(Objects.checkIndex(slot, KeySlot.COUNT))
                .getValue()
                .orElse(null);
    }

    /** What the reporting node says about the owner of a slot; null if the slot has no owner. */
    public @Nullable NodeLine ownerLine(int slot) {
        String prefix = owner(slot) + " ";
        return clusterNodes
                .lines()
                .filter(line -> line.startsWith(prefix))
                .findFirst()
                .map(NodeLine::parse)
                .orElse(null);
    }

    /** The primaries that own no slots and are flagged as failed. After a failover, the former primary is among them. */
    public List<NodeAddress> failedWithoutSlots() {
        return clusterNodes
                .lines()
                .filter(line -> line.contains("master,fail "))
                .map(NodeLine::parse)
                .filter(line -> line.ranges().isEmpty())
                .map(line -> ADDRESS.matcher(line.address()))
                .filter(Matcher::lookingAt)
                .map(address -> new NodeAddress(address.group(1), Integer.parseInt(address.group(2))))
                .toList();
    }

    /** Slot 0, and each slot whose owner differs from that of the slot before it. */
    public Set<Integer> borders() {
        return Collections.unmodifiableSet(owners.keySet());
    }

    /** The slots that the reporting node itself is migrating or importing. */
    public BitSet open() {
        return (BitSet) movingSlots.clone();
    }
}
