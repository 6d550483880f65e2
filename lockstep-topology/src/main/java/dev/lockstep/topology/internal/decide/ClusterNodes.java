package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The answer of one node to {@code CLUSTER NODES}: what it says of itself, and of all others. Immutable.
 *
 * @param myself the line of the reporting node itself, which is among the nodes
 */
public record ClusterNodes(List<ClusterNode> nodes, ClusterNode myself) {

    public ClusterNodes {
        nodes = List.copyOf(nodes);
    }

    public ClusterNodes(List<ClusterNode> nodes) {
        this(nodes, nodes.stream().filter(ClusterNode::own).findFirst().orElseThrow());
    }

    /**
     * Reads the text of a reply.
     *
     * @throws IllegalArgumentException if the text is no such reply, with what was seen
     */
    public static ClusterNodes parse(String text) {
        List<ClusterNode> nodes = new ArrayList<>();
        int own = 0;
        for (String line : text.lines().toList()) {
            ClusterNode node = line.isBlank() ? null : ClusterNode.parse(line);
            if (node != null) {
                nodes.add(node);
                own += node.own() ? 1 : 0;
            }
        }
        if (own != 1) {
            throw new IllegalArgumentException("CLUSTER NODES has " + own + " lines flagged myself; expected one");
        }
        return new ClusterNodes(nodes);
    }

    /** The id of each slot's owner according to this reply; null for a slot without one. */
    public @Nullable String[] owners() {
        @Nullable String[] owners = new @Nullable String[KeySlot.COUNT];
        for (ClusterNode node : nodes) {
            for (SlotRange range : node.slots()) {
                for (int slot = range.first(); slot <= range.last(); slot++) {
                    owners[slot] = owners[slot] == null ? node.id() : owners[slot];
                }
            }
        }
        return owners;
    }

    /**
     * The same reply with the addresses at which this process reaches the nodes.
     *
     * @param hosts the endpoints that the reporting node prefers
     * @param asked the address at which the reporting node was asked
     */
    public ClusterNodes reached(PreferredHosts hosts, NodeAddress asked, UnaryOperator<NodeAddress> translation) {
        return new ClusterNodes(nodes.stream()
                .map(node -> hosts.placed(node, asked, translation))
                .toList());
    }

    public Set<Place> places() {
        return nodes.stream()
                .map(node -> new Place(node.id(), node.address(), node.alias()))
                .collect(Collectors.toSet());
    }

    /** The reported addresses of one node. */
    public record Place(
            String id,
            @Nullable NodeAddress address,
            @Nullable NodeAddress alias) {}
}
