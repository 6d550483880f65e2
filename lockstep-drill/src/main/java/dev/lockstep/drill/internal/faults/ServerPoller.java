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
 * Polls every data node for its role about 20 times a second, and reports to {@link ObservedShards}. Less often, it asks every Sentinel for
 * the primary, or every cluster node for its view of the others. Each server has its own thread, so that a frozen server delays no
 * other poll. The polls bypass the proxies, so that link faults do not affect them.
 */
public final class ServerPoller implements AutoCloseable {
    private static final long PERIOD_NANOS = 50_000_000;
    private static final long SILENT_NANOS = 400_000_000;

    /** Within this time every node was asked, or is known to be silent. */
    static final long SURELY_ASKED_NANOS = SILENT_NANOS + 2 * PERIOD_NANOS;

    private final LocalDeployment deployment;
    private final ObservedShards observed;
    private final LongSupplier clock;
    private final Map<String, Long> askedAt = new ConcurrentHashMap<>();

    /** The port of the primary that each Sentinel names. */
    private final Map<String, String> namedPorts = new ConcurrentHashMap<>();

    private final Map<String, Gossip> gossip = new ConcurrentHashMap<>();
    private final Map<String, Thread> threads = new HashMap<>();
    private volatile boolean closed;

    public ServerPoller(LocalDeployment deployment, ObservedShards observed, LongSupplier clock) {
        this.deployment = deployment;
        this.observed = observed;
        this.clock = clock;
    }

    /** Call this regularly. It starts polling new nodes, and notices silent ones. Polling of a removed node ends by itself. */
    public synchronized void tick() {
        deployment.dataNodes().forEach(node -> start(node.name(), () -> pollRole(node)));
        if (observed.count() > 1) {
            deployment.dataNodes().forEach(node -> start(node.name() + "-gossip", () -> pollGossip(node)));
        }
        deployment.sentinels().forEach(sentinel -> start(sentinel.name(), () -> pollSentinel(sentinel)));
        long now = clock.getAsLong();
        askedAt.forEach((node, asked) -> {
            if (now - asked > SILENT_NANOS) {
                observed.silent(node, NodeLane.State.SILENT, asked);
            }
        });
    }

    private void start(String server, Runnable asking) {
        threads.computeIfAbsent(server, name -> Daemons.start("drill-watch-" + name, asking));
    }

    private void pollRole(LocalServer node) {
        while (!closed) {
            if (!deployment.dataNodes().contains(node)) {
                observed.silent(node.name(), NodeLane.State.DOWN, clock.getAsLong());
                return;
            }
            ask(node);
            LockSupport.parkNanos(PERIOD_NANOS);
        }
    }

    private void ask(LocalServer node) {
        long asked = clock.getAsLong();
        askedAt.put(node.name(), asked);
        try {
            if (node.command("INFO", "replication") instanceof String text) {
                observed.answered(node.name(), node.port(), ReplicationInfo.parse(text), asked, clock.getAsLong());
            }
        } catch (LocalRedisException e) {
            boolean refused = e.getCause() instanceof ConnectException;
            boolean loading = String.valueOf(e.getMessage()).contains("LOADING");
            NodeLane.State state =
                    refused ? NodeLane.State.DOWN : loading ? NodeLane.State.CATCHING_UP : NodeLane.State.SILENT;
            observed.silent(node.name(), state, asked);
        } finally {
            askedAt.remove(node.name());
        }
    }

    private void pollGossip(LocalServer node) {
        boolean identified = false;
        while (!closed && deployment.dataNodes().contains(node)) {
            identified = identified || identify(node);
            gossip.put(node.name(), gossip(node));
            LockSupport.parkNanos(4 * PERIOD_NANOS);
        }
    }

    private boolean identify(LocalServer node) {
        try {
            observed.identified(node.name(), String.valueOf(node.command("CLUSTER", "MYID")));
            return true;
        } catch (LocalRedisException e) {
            return false;
        }
    }

    private static Gossip gossip(LocalServer node) {
        try {
            boolean serves = String.valueOf(node.command("CLUSTER", "INFO")).contains("cluster_state:ok");
            Gossip view = Gossip.parse(String.valueOf(node.command("CLUSTER", "NODES")));
            return serves ? view : view.withClusterDown();
        } catch (LocalRedisException e) {
            return Gossip.NONE;
        }
    }

    private void pollSentinel(LocalServer sentinel) {
        while (!closed) {
            namedPorts.put(sentinel.name(), namedPrimaryPort(sentinel));
            LockSupport.parkNanos(4 * PERIOD_NANOS);
        }
    }

    /** The port of the primary that a Sentinel names, if it also sees a replica that it could promote. */
    private static String namedPrimaryPort(LocalServer sentinel) {
        try {
            if (sentinel.command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster") instanceof List<?> address
                    && sentinel.command("SENTINEL", "REPLICAS", "mymaster") instanceof List<?> replicas
                    && replicas.stream().anyMatch(ServerPoller::canBePromoted)) {
                return String.valueOf(address.get(1));
            }
            return "";
        } catch (LocalRedisException e) {
            return "";
        }
    }

    private static boolean canBePromoted(Object replica) {
        return replica instanceof List<?> fields
                && fields.contains("slave")
                && fields.indexOf("ok") == fields.indexOf("master-link-status") + 1;
    }

    /**
     * Whether one primary leads all data nodes of each shard, and all observers agree. Every Sentinel must name that primary and see a
     * replica that it could promote. Every cluster node must serve, reach all others, and name the same slot owners.
     */
    public boolean isWhole() {
        Map<String, Integer> ports = ports();
        return observed.isWhole(ports) && disagreeing(ports).isEmpty();
    }

    /** The Sentinels or cluster nodes whose view differs from what the data nodes report about themselves. */
    private List<String> disagreeing(Map<String, Integer> ports) {
        Set<Integer> primaries = observed.primaries().stream()
                .map(ports::get)
                .filter(Objects::nonNull)
                .collect(Collectors.toSet());
        if (observed.count() > 1) {
            return ports.keySet().stream()
                    .filter(node -> !gossip.getOrDefault(node, Gossip.NONE).agrees(ports.size(), primaries))
                    .sorted()
                    .toList();
        }
        return deployment.sentinels().stream()
                .map(LocalServer::name)
                .filter(name -> !primaries.stream()
                        .map(String::valueOf)
                        .toList()
                        .equals(List.of(namedPorts.getOrDefault(name, ""))))
                .toList();
    }

    /** An observer's name and, for a cluster node, its view. */
    private String describe(String node) {
        Gossip view = gossip.get(node);
        return view == null
                ? node
                : node + " (" + view.nodes() + " nodes, owners of slots at " + view.owners() + ", " + view.trouble()
                        + ")";
    }

    /** Why the deployment has not recovered, in a few words. */
    String trouble() {
        Map<String, Integer> ports = ports();
        if (observed.isWhole(ports)) {
            return "not recovered as seen by "
                    + disagreeing(ports).stream().map(this::describe).collect(Collectors.joining("; "));
        }
        List<String> replicas = observed.all().stream()
                .flatMap(shard -> shard.nodes(NodeLane.State.REPLICA).stream())
                .toList();
        List<String> strays = observed.strays();
        return "the primaries are " + String.join(", ", observed.primaries()) + ", in step with them "
                + String.join(", ", replicas)
                + (strays.isEmpty() ? "" : ", and of another shard " + String.join(", ", strays));
    }

    /** Whether one primary leads all data nodes of this shard, as they report it themselves. */
    boolean isWhole(int shard) {
        return observed.isWhole(shard, ports());
    }

    private Map<String, Integer> ports() {
        return deployment.dataNodes().stream().collect(Collectors.toMap(LocalServer::name, LocalServer::port));
    }

    @Override
    public void close() {
        closed = true;
    }
}
