package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.CertificateValidity;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.decide.SlotTable;
import dev.lockstep.topology.internal.switchover.Trials;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Queries all servers of a deployment concurrently, and combines the replies into the {@link ObservedFacts} that the health check rules
 * evaluate.
 *
 * <p>A thorough check also runs <em>trials</em>: live tests of whether the nodes accept each other's replication logins, whether they serve
 * anonymous clients, and whether sentinels accept vote requests.
 */
final class FactCollector {

    static final Message NOT_REACHED = Message.of("doctor.unchecked.unreachable");

    private final TopologyWatcher watcher;

    private final Supplier<Map<NodeAddress, CertificateValidity>> certificates;
    private final ServerInspector inspector;
    private final EndpointProbe endpointProbe;

    /** @param certificates supplies the TLS certificates seen so far, by server */
    FactCollector(TopologyWatcher watcher, Supplier<Map<NodeAddress, CertificateValidity>> certificates) {
        this.watcher = watcher;
        this.certificates = certificates;
        this.inspector = new ServerInspector(watcher);
        this.endpointProbe = new EndpointProbe(watcher);
    }

    /**
     * Runs the queries, and waits for the replies.
     *
     * @param thorough whether to run the trials, and to query even the servers that have missed the watcher's last poll. They may only be
     *     slow, but finding that out takes time
     */
    ObservedFacts collect(Set<Query> requested, boolean thorough, long nowNanos) {
        endpointProbe.check(thorough, nowNanos);
        // seen() lists the nodes polled so far, even if no primary has been found.
        Topology topology = watcher.seen();
        Deployment deployment = watcher.deployment();
        Set<Query> queries = EnumSet.copyOf(requested);
        if (deployment.mode() != Deployment.Mode.CLUSTER) {
            queries.removeAll(Set.of(Query.CLUSTER_NODES, Query.CLUSTER_INFO, Query.FUNCTIONS));
        }
        // Version 0 means that no primary has ever been found.
        Message problem = topology.version() == 0 ? watcher.problemMessage() : Message.EMPTY;
        // The forecast of a failover needs more, but only during an outage.
        Set<Query> sentinelQueries = EnumSet.copyOf(queries);
        if (!topology.shards().stream().allMatch(FactCollector::hasReachablePrimary)
                || watcher.sentinels().stream().anyMatch(view -> view.flags().contains("failover_in_progress"))) {
            sentinelQueries.add(Query.SENTINEL_MASTER);
        }
        List<SentinelView> views = watcher.sentinels();
        NodeAddress namedPrimary = namedPrimary(views);
        List<CompletableFuture<ShardServers>> shards = topology.shards().stream()
                .map(shard -> inspectShard(withInferredPrimary(shard, namedPrimary), queries, thorough))
                .toList();
        List<CompletableFuture<Sentinel>> sentinels = views.stream()
                .map(view -> inspectSentinel(view, sentinelQueries, thorough))
                .toList();
        List<ShardServers> inspected =
                shards.stream().map(CompletableFuture::join).toList();
        List<ShardServers> shardResults = inspected.stream()
                .map(shard -> withSlotOwnerAsPrimary(shard, inspected))
                .toList();
        List<Sentinel> sentinelResults =
                sentinels.stream().map(CompletableFuture::join).toList();
        // The topology is rebuilt with the inferred primaries.
        return new ObservedFacts(
                deployment,
                nowNanos,
                Topology.withMessages(
                        topology.version(),
                        shardResults.stream().map(ShardServers::shard).toList(),
                        topology.unkeptPromiseMessages(),
                        topology.deniedPromises()),
                problem,
                shardResults,
                sentinelResults,
                Electorate.of(views),
                watcher.strayAddresses(),
                slotAnomalies(shardResults),
                (thorough && queries.contains(Query.SETTINGS)
                                ? runTrials(shardResults, sentinelResults)
                                : TrialResults.EMPTY)
                        .with(endpointProbe),
                certificates.get(),
                inspector.isConfigUnsupported());
    }

    private TrialResults runTrials(List<ShardServers> shards, List<Sentinel> sentinels) {
        try (Trials trials = new Trials(watcher)) {
            return TrialResults.run(trials, shards, sentinels, endpointProbe.loadBalancedAddresses());
        }
    }

    /** Finds the cluster slots that are migrating, or on whose owner the nodes disagree. */
    private static SlotAnomalies slotAnomalies(List<ShardServers> shards) {
        Map<String, SlotTable> tables = new HashMap<>();
        shards.stream().flatMap(ShardServers::all).forEach(server -> {
            if (server.slots() != null) {
                tables.put(server.address().toString(), server.slots());
            }
        });
        return SlotAnomalies.of(tables);
    }

    private static boolean hasReachablePrimary(Shard shard) {
        return shard.primary() != null && shard.primary().reachable();
    }

    private CompletableFuture<ShardServers> inspectShard(Shard shard, Set<Query> requested, boolean thorough) {
        Set<Query> queries = EnumSet.copyOf(requested);
        if (queries.contains(Query.CLUSTER_NODES) && !hasReachablePrimary(shard)) {
            queries.add(Query.SETTINGS); // for cluster-node-timeout
        }
        if (watcher.deployment().mode() == Deployment.Mode.SENTINEL && !hasReachablePrimary(shard)) {
            queries.add(Query.COMMANDS); // for those that promote a replica
        }
        List<CompletableFuture<Server>> servers = shard.nodes()
                .map(node -> inspectDataNode(shard, node, queries, thorough))
                .toList();
        return CompletableFuture.allOf(servers.toArray(CompletableFuture[]::new))
                .thenApply(_ -> withServers(
                        shard, servers.stream().map(CompletableFuture::join).toList()));
    }

    /** @param servers in the order of {@link Shard#nodes}, which begins with the primary */
    private static ShardServers withServers(Shard shard, List<Server> servers) {
        Server primary = shard.primary() == null ? null : servers.getFirst();
        List<Server> replicas = servers.subList(primary == null ? 0 : 1, servers.size());
        Shard inspected = new Shard(
                shard.name(),
                shard.slots(),
                shard.epoch(),
                primary == null ? null : primary.node(),
                replicas.stream().map(Server::node).toList());
        return new ShardServers(inspected, primary, replicas);
    }

    private CompletableFuture<Server> inspectDataNode(Shard shard, Node node, Set<Query> queries, boolean thorough) {
        Location where = Location.ofServer(shard.name(), node.address());
        // A hidden replica is listed under a cloud provider's internal address. It is not queried, because in this
        // network that address may belong to an unrelated server.
        boolean hidden = HiddenReplica.of(watcher.deployment(), shard, node).isPresent();
        Supplier<Server> unreachable = () -> inspector.unreachable(where, node, NOT_REACHED);
        if (thorough && !hidden) {
            return node.cause() == ProblemCause.SLOW_REPLY && node.info() != null
                    ? inspectSlowNode(where, node, queries)
                    : inspector.inspectDataNode(where, node, queries);
        }
        return node.reachable()
                ? UnreachableFallback.orFallback(
                        watcher, node.address(), inspector.inspectDataNode(where, node, queries), unreachable)
                : CompletableFuture.completedFuture(unreachable.get());
    }

    /** A server whose round trip exceeds the socket timeout misses every poll, but is up if it answers the queries. */
    private CompletableFuture<Server> inspectSlowNode(Location where, Node node, Set<Query> queries) {
        Node reachable =
                new Node(node.address(), node.runId(), node.info(), true, null, node.version(), node.promotable());
        return inspector
                .inspectDataNode(where, reachable, queries)
                .thenApply(server -> server.info().values().isEmpty()
                        ? Server.withoutReplies(node, server.cli(), server.queryStatus())
                        : server);
    }

    private CompletableFuture<Sentinel> inspectSentinel(SentinelView view, Set<Query> queries, boolean thorough) {
        Supplier<Sentinel> unreachable = () -> inspector.unreachable(view, NOT_REACHED);
        if (thorough) {
            return inspector.inspectSentinel(view, queries);
        }
        return view.reachable()
                ? UnreachableFallback.orFallback(
                        watcher, view.address(), inspector.inspectSentinel(view, queries), unreachable)
                : CompletableFuture.completedFuture(unreachable.get());
    }

    /** If several nodes of a shard have been down from the start, only the other nodes' slot tables tell which is the primary. */
    private static ShardServers withSlotOwnerAsPrimary(ShardServers shard, List<ShardServers> all) {
        Shard state = shard.shard();
        if (shard.primary() != null || state.slots().isEmpty()) {
            return shard;
        }
        Set<String> owners = all.stream()
                .flatMap(ShardServers::all)
                .flatMap(server -> Stream.ofNullable(server.slots()))
                .flatMap(table -> Stream.ofNullable(
                        table.ownerLine(state.slots().getFirst().first())))
                .map(line -> line.address().split("@", 2)[0])
                .collect(Collectors.toSet());
        return shard.replicas().stream()
                .filter(server -> !server.isReachable()
                        && owners.equals(Set.of(server.address().toString())))
                .findFirst()
                .map(owner -> new ShardServers(
                        withPrimary(state, owner.node()),
                        owner,
                        shard.replicas().stream()
                                .filter(server -> !server.equals(owner))
                                .toList()))
                .orElse(shard);
    }

    /** The primary's address according to the URI, or to most sentinels that answer. Null if none is named. */
    private @Nullable NodeAddress namedPrimary(List<SentinelView> sentinels) {
        Deployment deployment = watcher.deployment();
        if (deployment.mode() == Deployment.Mode.STANDALONE) {
            return deployment.seeds().getFirst();
        }
        Map<NodeAddress, Integer> votes = new HashMap<>();
        for (SentinelView sentinel : sentinels) {
            if (sentinel.reachable() && sentinel.primary() != null) {
                votes.merge(sentinel.primary(), 1, Integer::sum);
            }
        }
        return votes.entrySet().stream()
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(null);
    }

    /**
     * Infers the primary of a shard whose primary has been down since before the watcher started. Such a node has never reported its role,
     * so the watcher lists it as a replica. Among the nodes that never replied, this picks {@code namedPrimary} or, if that is null, the
     * only such node.
     */
    static Shard withInferredPrimary(Shard shard, @Nullable NodeAddress namedPrimary) {
        if (shard.primary() != null) {
            return shard;
        }
        List<Node> unreachable = shard.replicas().stream()
                .filter(node -> !node.reachable()
                        && node.info() == null
                        && (namedPrimary == null || namedPrimary.equals(node.address())))
                .toList();
        if (unreachable.size() != 1) {
            return shard;
        }
        return withPrimary(shard, unreachable.getFirst());
    }

    /** The same shard, with one of its listed replicas as the primary. */
    private static Shard withPrimary(Shard shard, Node primary) {
        List<Node> others = new ArrayList<>(shard.replicas());
        others.remove(primary);
        return new Shard(shard.name(), shard.slots(), shard.epoch(), primary, others);
    }
}
