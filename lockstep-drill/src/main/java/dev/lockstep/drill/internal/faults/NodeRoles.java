package dev.lockstep.drill.internal.faults;

import java.io.Serializable;
import java.util.Map;
import java.util.Set;

/**
 * What the drill knows of the nodes at one moment, as far as the records of a client need it.
 *
 * @param shards how many there are
 * @param primaryPorts the port of each shard's present or last primary
 * @param shardOfId the number of each node's shard, by the id that the node has in a cluster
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
