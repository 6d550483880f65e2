package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.NodeLane;
import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedisException;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.ReplicationInfo;
import java.net.ConnectException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Polls the Redis servers of a drill, to record failovers and to decide when the deployment has recovered.
 *
 * <p>Every data node is polled for its role about 20 times a second, and {@code ObservedShards} stores the results. The <em>observers</em>
 * (the Sentinels, or all nodes of a cluster) are polled less often for their view of the topology. Each poll loop has its own thread, so a
 * frozen server delays no other poll. The polls bypass the proxies that inject network faults.
 */
public final class ServerPoller implements AutoCloseable {
    private static final long POLL_INTERVAL_NANOS = 50_000_000;
    private static final long REPLY_TIMEOUT_NANOS = 400_000_000;

    /** Within this time every node has been polled, or is known to be unresponsive. */
    static final long MAX_POLL_CYCLE_NANOS = REPLY_TIMEOUT_NANOS + 2 * POLL_INTERVAL_NANOS;

    private final LocalDeployment deployment;
    private final ObservedShards observed;
    private final LongSupplier nanoClock;
    private final Map<String, Long> pendingPollStartNanos = new ConcurrentHashMap<>();

    private final Map<String, String> primaryPortBySentinel = new ConcurrentHashMap<>();

    private final Map<String, ClusterView> clusterViews = new ConcurrentHashMap<>();
    private final Map<String, Thread> threads = new HashMap<>();
    private volatile boolean closed;

    public ServerPoller(LocalDeployment deployment, ObservedShards observed, LongSupplier nanoClock) {
        this.deployment = deployment;
        this.observed = observed;
        this.nanoClock = nanoClock;
    }

    /** Call this regularly. It starts polling new nodes, and notices silent ones. Polling of a removed node ends by itself. */
    public synchronized void tick() {
        deployment.dataNodes().forEach(node -> startIfAbsent(node.name(), () -> pollRole(node)));
        if (observed.shardCount() > 1) {
            deployment.dataNodes().forEach(node -> startIfAbsent(node.name() + "-gossip", () -> pollClusterView(node)));
        }
        deployment.sentinels().forEach(sentinel -> startIfAbsent(sentinel.name(), () -> pollSentinel(sentinel)));
        long nowNanos = nanoClock.getAsLong();
        pendingPollStartNanos.forEach((node, startNanos) -> {
            if (nowNanos - startNanos > REPLY_TIMEOUT_NANOS) {
                observed.onNoReply(node, NodeLane.State.SILENT, startNanos);
            }
        });
    }

    private void startIfAbsent(String server, Runnable pollLoop) {
        threads.computeIfAbsent(server, name -> Daemons.start("drill-watch-" + name, pollLoop));
    }

    private void pollRole(LocalServer node) {
        while (!closed) {
            if (!deployment.dataNodes().contains(node)) {
                observed.onNoReply(node.name(), NodeLane.State.DOWN, nanoClock.getAsLong());
                return;
            }
            pollRoleOnce(node);
            LockSupport.parkNanos(POLL_INTERVAL_NANOS);
        }
    }

    private void pollRoleOnce(LocalServer node) {
        long startNanos = nanoClock.getAsLong();
        pendingPollStartNanos.put(node.name(), startNanos);
        try {
            if (node.command("INFO", "replication") instanceof String text) {
                observed.onReply(
                        node.name(), node.port(), ReplicationInfo.parse(text), startNanos, nanoClock.getAsLong());
            }
        } catch (LocalRedisException e) {
            boolean refused = e.getCause() instanceof ConnectException;
            boolean loading = String.valueOf(e.getMessage()).contains("LOADING");
            NodeLane.State state;
            if (refused) {
                state = NodeLane.State.DOWN;
            } else if (loading) {
                state = NodeLane.State.CATCHING_UP;
            } else {
                state = NodeLane.State.SILENT;
            }
            observed.onNoReply(node.name(), state, startNanos);
        } finally {
            pendingPollStartNanos.remove(node.name());
        }
    }

    private void pollClusterView(LocalServer node) {
        boolean identified = false;
        while (!closed && deployment.dataNodes().contains(node)) {
            identified = identified || fetchClusterId(node);
            clusterViews.put(node.name(), fetchClusterView(node));
            LockSupport.parkNanos(4 * POLL_INTERVAL_NANOS);
        }
    }

    private boolean fetchClusterId(LocalServer node) {
        try {
            observed.recordClusterId(node.name(), String.valueOf(node.command("CLUSTER", "MYID")));
            return true;
        } catch (LocalRedisException _) {
            return false;
        }
    }

    private static ClusterView fetchClusterView(LocalServer node) {
        try {
            boolean clusterOk = String.valueOf(node.command("CLUSTER", "INFO")).contains("cluster_state:ok");
            ClusterView view = ClusterView.parse(String.valueOf(node.command("CLUSTER", "NODES")));
            return clusterOk ? view : view.withClusterDown();
        } catch (LocalRedisException _) {
            return ClusterView.NONE;
        }
    }

    private void pollSentinel(LocalServer sentinel) {
        while (!closed) {
            primaryPortBySentinel.put(sentinel.name(), reportedPrimaryPort(sentinel));
            LockSupport.parkNanos(4 * POLL_INTERVAL_NANOS);
        }
    }

    /** The port of the primary that a Sentinel reports, if it also sees a replica that it could promote; otherwise empty. */
    private static String reportedPrimaryPort(LocalServer sentinel) {
        try {
            if (sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") instanceof List<?> address
                    && sentinel.command("SENTINEL", "REPLICAS", "mymaster") instanceof List<?> replicas
                    && replicas.stream().anyMatch(ServerPoller::canBePromoted)) {
                return String.valueOf(address.get(1));
            }
            return "";
        } catch (LocalRedisException _) {
            return "";
        }
    }

    /**
     * Whether an entry of SENTINEL REPLICAS, a flat list of names and values, has exactly the flags "slave" and the master-link-status
     * "ok".
     */
    private static boolean canBePromoted(Object replica) {
        return replica instanceof List<?> fields
                && fields.contains("slave")
                && fields.indexOf("ok") == fields.indexOf("master-link-status") + 1;
    }

    /**
     * Whether one primary leads all data nodes of each shard, and all observers agree. Every Sentinel must name that primary and see a
     * replica that it could promote. Every cluster node must serve, reach all others, and name the same slot owners.
     */
    public boolean isHealthy() {
        Map<String, Integer> portsByNode = portsByNode();
        return observed.isHealthy(portsByNode)
                && disagreeingObservers(portsByNode).isEmpty();
    }

    /** The Sentinels or cluster nodes whose view differs from what the data nodes report about themselves. */
    private List<String> disagreeingObservers(Map<String, Integer> portsByNode) {
        Set<Integer> primaries = observed.primaries().stream()
                .map(portsByNode::get)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
        if (observed.shardCount() > 1) {
            return portsByNode.keySet().stream()
                    .filter(node ->
                            !clusterViews.getOrDefault(node, ClusterView.NONE).matches(portsByNode.size(), primaries))
                    .sorted()
                    .toList();
        }
        // A Sentinel agrees if the port that it reports is that of the only primary.
        return deployment.sentinels().stream()
                .map(LocalServer::name)
                .filter(name -> !primaries.stream()
                        .map(String::valueOf)
                        .toList()
                        .equals(List.of(primaryPortBySentinel.getOrDefault(name, ""))))
                .toList();
    }

    /** An observer's name and, for a cluster node, its view. */
    private String describe(String node) {
        ClusterView view = clusterViews.get(node);
        if (view == null) {
            return node;
        }
        if (view.nodeCount() == 0 && !view.problems().isEmpty()) {
            return node + " (" + view.problems() + ")";
        }
        return node + " (sees " + view.nodeCount() + (view.nodeCount() == 1 ? " node" : " nodes")
                + ", with slots served on ports " + view.ownerPorts()
                + (view.problems().isEmpty() ? "" : ", and reports that " + view.problems()) + ")";
    }

    /** Why the deployment has not recovered, in a few words. */
    String unhealthyReason() {
        Map<String, Integer> portsByNode = portsByNode();
        if (observed.isHealthy(portsByNode)) {
            return "not yet healthy according to "
                    + disagreeingObservers(portsByNode).stream()
                            .map(this::describe)
                            .collect(Collectors.joining("; "));
        }
        List<String> replicas = observed.all().stream()
                .flatMap(shard -> shard.nodes(NodeLane.State.REPLICA).stream())
                .toList();
        List<String> strays = observed.strayReplicas();
        return "primaries: " + String.join(", ", observed.primaries()) + "; replicas in sync: "
                + (replicas.isEmpty() ? "none" : String.join(", ", replicas))
                + (strays.isEmpty() ? "" : "; replicas of the wrong shard: " + String.join(", ", strays));
    }

    /** Whether one primary leads all data nodes of this shard, as they report it themselves. */
    boolean isHealthy(int shard) {
        return observed.isHealthy(shard, portsByNode());
    }

    private Map<String, Integer> portsByNode() {
        return deployment.dataNodes().stream().collect(Collectors.toMap(LocalServer::name, LocalServer::port));
    }

    @Override
    public void close() {
        closed = true;
    }
}
