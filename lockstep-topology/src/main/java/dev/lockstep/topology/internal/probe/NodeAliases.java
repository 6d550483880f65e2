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

    /** Replaces the table from aliases to main addresses. */
    public void are(Map<NodeAddress, NodeAddress> seen) {
        aliases = Map.copyOf(seen);
    }

    /** The main address of a node; the argument itself if it is no alias. */
    public NodeAddress known(NodeAddress named) {
        return aliases.getOrDefault(named, named);
    }
}
