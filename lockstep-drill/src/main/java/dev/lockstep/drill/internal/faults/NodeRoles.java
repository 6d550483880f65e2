package dev.lockstep.drill.internal.faults;

import java.io.Serializable;
import java.util.Map;
import java.util.Set;

/**
 * A snapshot of which nodes are primaries and which shard each node belongs to, used to classify a client's calls in a drill.
 *
 * @param shards the number of shards
 * @param primaryPorts the port of each shard's current or last primary
 * @param shardOfId the index of each node's shard, by cluster node ID
 */
public record NodeRoles(int shards, Set<Integer> primaryPorts, Map<String, Integer> shardOfId) implements Serializable {

    /**
     * The number of the shard with this {@link dev.lockstep.topology.Shard#name}. In a cluster, that name is a prefix of the id of one
     * of the shard's nodes. Returns -1 if no node has such an id.
     */
    public int shardNamed(String name) {
        return shards == 1
                ? 0
                : shardOfId.entrySet().stream()
                        .filter(node -> node.getKey().startsWith(name))
                        .mapToInt(Map.Entry::getValue)
                        .findFirst()
                        .orElse(-1);
    }
}
