package dev.lockstep.topology;

import java.util.Map;

/**
 * The one address under which each node is known that others name in several ways: by an IP address, by a host name.
 *
 * <p>Thread-safe: the watcher's thread writes, anybody reads.
 */
final class NodeAliases {

    private volatile Map<NodeAddress, NodeAddress> aliases = Map.of();

    /** Takes for each other address of a node the one under which it is known. */
    void are(Map<NodeAddress, NodeAddress> seen) {
        aliases = Map.copyOf(seen);
    }

    /** The address under which a node is known that somebody names so; the same if it has no other. */
    NodeAddress known(NodeAddress named) {
        return aliases.getOrDefault(named, named);
    }
}
