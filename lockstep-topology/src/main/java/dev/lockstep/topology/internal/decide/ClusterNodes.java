package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.Failures;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * One node's parsed reply to {@code CLUSTER NODES}. Immutable.
 *
 * @param myself the line of the reporting node, which is also in {@code nodes}
 */
public record ClusterNodes(List<ClusterNode> nodes, ClusterNode myself) {

    public ClusterNodes {
        nodes = List.copyOf(nodes);
    }

    public ClusterNodes(List<ClusterNode> nodes) {
        this(nodes, nodes.stream().filter(ClusterNode::myself).findFirst().orElseThrow());
    }

    /**
     * Parses a reply.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    public static ClusterNodes parse(String text) {
        List<ClusterNode> nodes = new ArrayList<>();
        int myselfCount = 0;
        for (String line : text.lines().toList()) {
            ClusterNode node = line.isBlank() ? null : ClusterNode.parse(line);
            if (node != null) {
                nodes.add(node);
                myselfCount += node.myself() ? 1 : 0;
            }
        }
        if (myselfCount != 1) {
            throw new Failures.InvalidInput(Message.of("topology.reply.myself-count", myselfCount), null);
        }
        return new ClusterNodes(nodes);
    }

    /** The id of each slot's owner according to this reply; null for a slot without one. */
    public @Nullable String[] ownerIdsBySlot() {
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
     * @param polledAddress the address at which the reporting node was asked
     */
    public ClusterNodes withReachableAddresses(
            PreferredHosts hosts, NodeAddress polledAddress, UnaryOperator<NodeAddress> translation) {
        return new ClusterNodes(nodes.stream()
                .map(node -> hosts.withReachableAddress(node, polledAddress, translation))
                .toList());
    }

    public Set<NodeLocation> locations() {
        return nodes.stream()
                .map(node -> new NodeLocation(node.id(), node.address(), node.alias()))
                .collect(Collectors.toSet());
    }

    /** The reported addresses of one node. */
    public record NodeLocation(
            String id,
            @Nullable NodeAddress address,
            @Nullable NodeAddress alias) {}
}
