package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.NodeAddress;
import java.util.Map;

/**
 * Maps the several addresses of a node, such as its IP address and its host name, to the one that the watcher uses.
 *
 * <p>Thread-safe: the watcher's thread writes, any thread reads.
 */
public final class NodeAliases {

    private volatile Map<NodeAddress, NodeAddress> aliases = Map.of();

    /** Replaces the table from aliases to canonical addresses. */
    public void replaceAll(Map<NodeAddress, NodeAddress> canonicalByAlias) {
        aliases = Map.copyOf(canonicalByAlias);
    }

    /** The canonical address of a node; the argument itself if it is not an alias. */
    public NodeAddress canonical(NodeAddress address) {
        return aliases.getOrDefault(address, address);
    }
}
