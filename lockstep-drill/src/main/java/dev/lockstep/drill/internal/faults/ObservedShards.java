package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The node roles and failovers that a drill has seen by polling its Redis servers. This class maps each node to its shard, and passes the
 * node's poll results to the {@code ObservedShard} that keeps that shard's history.
 *
 * <p>A node never changes its shard, and a new node belongs to the shard of the primary that it replicates. Thread-safe.
 */
public final class ObservedShards {
    private final List<ObservedShard> shards;
    private final Map<String, Integer> shardByNode = new ConcurrentHashMap<>();
    private final Map<Integer, String> nodeByPort = new ConcurrentHashMap<>();
    private final Map<String, String> nodeByClusterId = new ConcurrentHashMap<>();

    public ObservedShards(int shards) {
        this.shards = IntStream.range(0, shards).mapToObj(ObservedShard::new).toList();
    }

    public int shardCount() {
        return shards.size();
    }

    ObservedShard shard(int number) {
        return shards.get(number);
    }

    List<ObservedShard> all() {
        return shards;
    }

    void assignToShard(String node, int port, int shard) {
        shardByNode.put(node, shard);
        nodeByPort.put(port, node);
    }

    void recordClusterId(String node, String id) {
        nodeByClusterId.put(id, node);
    }

    /** The index of the shard that the Lockstep client knows by this name (in a cluster, a prefix of a node ID); -1 if there is none. */
    public int shardNamed(String name) {
        return roles().shardNamed(name);
    }

    public NodeRoles roles() {
        return new NodeRoles(
                shardCount(),
                nodeByPort.keySet().stream().filter(this::isPrimary).collect(Collectors.toSet()),
                nodeByClusterId.entrySet().stream()
                        .collect(Collectors.toMap(Map.Entry::getKey, node -> shardOf(node.getValue()))));
    }

    /** The number of the node's shard; -1 while it is unknown. */
    int shardOf(String node) {
        return shardByNode.getOrDefault(node, -1);
    }

    /** The number of the shard of the node at this port; -1 while it is unknown. */
    public int shardAt(int port) {
        String node = nodeByPort.get(port);
        return node == null ? -1 : shardOf(node);
    }

    /** Records a reply. A new node is assigned to the shard of the primary that it follows. */
    void onReply(String node, int port, ReplicationInfo info, long polledNanos, long repliedNanos) {
        if (!shardByNode.containsKey(node)) {
            int shard = shardCount() == 1 ? 0 : shardFollowed(info);
            if (shard < 0) {
                return; // a node that joins a cluster starts as a primary without slots
            }
            assignToShard(node, port, shard);
        }
        shard(shardOf(node)).onReply(node, info, polledNanos, repliedNanos);
    }

    private int shardFollowed(ReplicationInfo info) {
        return info.role() != Role.REPLICA || info.primary() == null
                ? -1
                : shardAt(info.primary().port());
    }

    /** Records a failed poll; the state gives the reason. */
    void onNoReply(String node, NodeLane.State state, long atNanos) {
        int shard = shardCount() == 1 ? 0 : shardOf(node);
        if (shard >= 0) {
            shard(shard).onNoReply(node, state, atNanos);
        }
    }

    /** Whether the node at this port is, or was last, the primary of its shard. */
    public boolean isPrimary(int port) {
        String node = nodeByPort.get(port);
        return node != null && node.equals(shard(shardOf(node)).primary());
    }

    /** The name of each shard's primary, or {@code none} where the primary is not up. */
    List<String> primaries() {
        return shards.stream()
                .map(observedShard -> observedShard.isPrimaryUp() ? String.valueOf(observedShard.primary()) : "none")
                .toList();
    }

    /** Whether each of these nodes belongs to a shard, and each shard is healthy. */
    boolean isHealthy(Map<String, Integer> nodePorts) {
        return nodePorts.keySet().stream().allMatch(node -> shardCount() == 1 || shardOf(node) >= 0)
                && IntStream.range(0, shardCount()).allMatch(shard -> isHealthy(shard, nodePorts));
    }

    /** Whether one shard is healthy, counting only the given nodes. */
    boolean isHealthy(int shard, Map<String, Integer> nodePorts) {
        Map<String, Integer> shardNodePorts = new LinkedHashMap<>(nodePorts);
        shardNodePorts.keySet().removeIf(node -> shardCount() > 1 && shardOf(node) != shard);
        return shard(shard).isHealthy(shardNodePorts);
    }

    /**
     * The replicas that follow a node of another shard, although their own shard has a primary. This happens when a former primary returns
     * after its slots went to several shards: Redis makes it follow the node that took its last slot.
     */
    List<String> strayReplicas() {
        return shardByNode.entrySet().stream()
                .filter(node -> shard(node.getValue()).isPrimaryUp())
                .filter(node -> {
                    int followed = shardAt(shard(node.getValue()).primaryPortOf(node.getKey()));
                    return followed >= 0 && followed != node.getValue();
                })
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
    }

    /** The id by which a cluster knows the primary of this shard; empty until that node has been polled. */
    Optional<String> primaryId(int shard) {
        String primary = shard(shard).primary();
        return nodeByClusterId.entrySet().stream()
                .filter(node -> node.getValue().equals(primary))
                .map(Map.Entry::getKey)
                .findFirst();
    }

    public List<PrimaryChange> primaryChanges() {
        return shards.stream()
                .flatMap(observedShard -> observedShard.changes().stream())
                .sorted(Comparator.comparingLong(PrimaryChange::latestNanos))
                .toList();
    }

    /** The states of every node up to the given time, shard by shard. With several shards, each name includes its shard. */
    public List<NodeLane> lanes(long untilNanos) {
        List<NodeLane> all = new ArrayList<>();
        for (int shard = 0; shard < shardCount(); shard++) {
            String prefix = shardCount() == 1 ? "" : "shard " + (shard + 1) + " ";
            shard(shard).lanes(untilNanos).forEach(lane -> all.add(new NodeLane(prefix + lane.name(), lane.spans())));
        }
        return all;
    }

    /** A node's name for messages, with its shard if there are several. */
    String label(String node) {
        int shard = shardOf(node);
        return shardCount() == 1 || shard < 0 ? node : node + " of shard " + (shard + 1);
    }
}
