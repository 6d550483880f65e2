package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * One {@link ObservedShard} for each shard of a deployment, and the shard of each data node. A node never changes its shard, and a new node
 * belongs to the shard of the node that it follows. Thread-safe.
 */
public final class ObservedShards {
    private final List<ObservedShard> shards;
    private final Map<String, Integer> shardOf = new ConcurrentHashMap<>();
    private final Map<Integer, String> nodeAt = new ConcurrentHashMap<>();
    private final Map<String, String> nodeOfId = new ConcurrentHashMap<>();

    public ObservedShards(int shards) {
        this.shards = IntStream.range(0, shards).mapToObj(ObservedShard::new).toList();
    }

    public int count() {
        return shards.size();
    }

    ObservedShard shard(int number) {
        return shards.get(number);
    }

    List<ObservedShard> all() {
        return shards;
    }

    /** The node belongs to this shard. */
    void belongs(String node, int port, int shard) {
        shardOf.put(node, shard);
        nodeAt.put(port, node);
    }

    /** Records the node's cluster id. */
    void identified(String node, String id) {
        nodeOfId.put(id, node);
    }

    /** As {@link NodeRoles#shardNamed}. */
    public int shardNamed(String name) {
        return roles().shardNamed(name);
    }

    public NodeRoles roles() {
        return new NodeRoles(
                count(),
                nodeAt.keySet().stream().filter(this::isPrimary).collect(Collectors.toSet()),
                nodeOfId.entrySet().stream()
                        .collect(Collectors.toMap(Map.Entry::getKey, node -> shardOf(node.getValue()))));
    }

    /** The number of the node's shard; -1 while it is unknown. */
    int shardOf(String node) {
        return shardOf.getOrDefault(node, -1);
    }

    /** The number of the shard of the node at this port; -1 while it is unknown. */
    public int shardAt(int port) {
        String node = nodeAt.get(port);
        return node == null ? -1 : shardOf(node);
    }

    /** Records a reply. A new node is assigned to the shard of the primary that it follows. */
    void answered(String node, int port, ReplicationInfo info, long asked, long answered) {
        if (!shardOf.containsKey(node)) {
            int shard = count() == 1 ? 0 : shardFollowed(info);
            if (shard < 0) {
                return; // a node that joins a cluster starts as a primary without slots
            }
            belongs(node, port, shard);
        }
        shard(shardOf(node)).answered(node, info, asked, answered);
    }

    private int shardFollowed(ReplicationInfo info) {
        return info.role() != Role.REPLICA || info.primary() == null
                ? -1
                : shardAt(info.primary().port());
    }

    /** The node did not answer, and why. */
    void silent(String node, NodeLane.State state, long at) {
        int shard = count() == 1 ? 0 : shardOf(node);
        if (shard >= 0) {
            shard(shard).silent(node, state, at);
        }
    }

    /** Whether the node at this port is, or was last, the primary of its shard. */
    public boolean isPrimary(int port) {
        String node = nodeAt.get(port);
        return node != null && node.equals(shard(shardOf(node)).primary());
    }

    /** The present or last primary of each shard, or {@code none} where it is not up. */
    List<String> primaries() {
        return shards.stream()
                .map(observedShard -> observedShard.isPrimaryUp() ? String.valueOf(observedShard.primary()) : "none")
                .toList();
    }

    /** Whether each of these nodes belongs to a shard, and each shard is healthy. */
    boolean isWhole(Map<String, Integer> nodePorts) {
        return nodePorts.keySet().stream().allMatch(node -> count() == 1 || shardOf(node) >= 0)
                && IntStream.range(0, count()).allMatch(shard -> isWhole(shard, nodePorts));
    }

    /** Whether one shard is healthy, counting only the given nodes. */
    boolean isWhole(int shard, Map<String, Integer> nodePorts) {
        Map<String, Integer> own = new LinkedHashMap<>(nodePorts);
        own.keySet().removeIf(node -> count() > 1 && shardOf(node) != shard);
        return shard(shard).isWhole(own);
    }

    /**
     * The nodes that follow a node of another shard while their own shard has a primary. A node that returns after its slots went to
     * several shards follows the one that claimed the last of them.
     */
    List<String> strays() {
        return shardOf.entrySet().stream()
                .filter(node -> shard(node.getValue()).isPrimaryUp())
                .filter(node -> {
                    int followed = shardAt(shard(node.getValue()).followedBy(node.getKey()));
                    return followed >= 0 && followed != node.getValue();
                })
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    /** The id by which a cluster knows the primary of this shard; empty until that node has been polled. */
    Optional<String> primaryId(int shard) {
        String primary = shard(shard).primary();
        return nodeOfId.entrySet().stream()
                .filter(node -> node.getValue().equals(primary))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    public List<PrimaryChange> changes() {
        return shards.stream()
                .flatMap(observedShard -> observedShard.changes().stream())
                .sorted((a, b) -> Long.compare(a.after(), b.after()))
                .toList();
    }

    /** The states of every node up to the given time, shard by shard. With several shards, each name includes its shard. */
    public List<NodeLane> lanes(long until) {
        List<NodeLane> all = new ArrayList<>();
        for (int shard = 0; shard < count(); shard++) {
            String of = count() == 1 ? "" : "shard " + (shard + 1) + " ";
            shard(shard).lanes(until).forEach(lane -> all.add(new NodeLane(of + lane.name(), lane.spans())));
        }
        return all;
    }

    /** A node's name for messages, with its shard if there are several. */
    String label(String node) {
        int shard = shardOf(node);
        return count() == 1 || shard < 0 ? node : node + " of shard " + (shard + 1);
    }
}
