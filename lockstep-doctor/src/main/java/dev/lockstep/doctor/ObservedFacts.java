package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.CertificateValidity;
import dev.lockstep.topology.internal.Electorate;
import dev.lockstep.topology.internal.RedisCli;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The input of the health check rules: everything that a deployment's servers reported at one moment.
 *
 * @param topology the topology that the shards come from
 * @param discoveryError why no primary was ever found; empty if one was
 * @param shards all known data nodes, reachable or not
 * @param electorate how many sentinels are reachable, unreachable and known; unaffected by filtering {@code sentinels}
 * @param strayAddresses where servers of another deployment answer
 * @param slotAnomalies the cluster slots that are migrating, or on whose owner the nodes disagree
 * @param trials the results of live tests, such as logins
 * @param certificates the validity of each TLS server's certificate
 * @param configUnsupported whether CONFIG seems unavailable, as on a managed service: a data node lacked it, and no primary has supported
 *     it
 */
record ObservedFacts(
        Deployment deployment,
        long collectedAtNanos,
        Topology topology,
        Message discoveryError,
        List<ShardServers> shards,
        List<Sentinel> sentinels,
        Electorate electorate,
        List<NodeAddress> strayAddresses,
        SlotAnomalies slotAnomalies,
        TrialResults trials,
        Map<NodeAddress, CertificateValidity> certificates,
        boolean configUnsupported) {

    Stream<Server> servers() {
        return shards.stream().flatMap(ShardServers::all);
    }

    /** The servers that report the role of a primary. */
    Stream<Server> primaries() {
        return servers().filter(Server::isPrimary);
    }

    /** The primary of each shard according to the topology, even if it is down. */
    List<Server> shardPrimaries() {
        return shards.stream()
                .flatMap(shard -> Stream.ofNullable(shard.primary()))
                .toList();
    }

    /** In a cluster, only the primaries of these shards vote. */
    List<ShardServers> shardsWithSlots() {
        return shards.stream().filter(shard -> !shard.shard().slots().isEmpty()).toList();
    }

    /** All data nodes, including those that {@link #onlyServersAnswering} has left out. */
    Stream<Node> nodes() {
        return topology.shards().stream().flatMap(Shard::nodes);
    }

    Stream<Sentinel> reachableSentinels() {
        return sentinels.stream().filter(sentinel -> sentinel.view().reachable());
    }

    /** The recommended settings of this server's shard. */
    RecommendedSettings recommendedSettings(Server server) {
        return new RecommendedSettings(shards.stream()
                .filter(shard -> shard.name().equals(server.where().shard()))
                .findFirst()
                .orElseThrow());
    }

    /** Derives from the server's INFO and settings whether it would reject writes. */
    WriteCheck writeCheck(Server server) {
        return new WriteCheck(server, recommendedSettings(server));
    }

    Stream<QueryStatus> queryStatuses() {
        return Stream.concat(
                servers().map(Server::queryStatus), sentinels.stream().map(Sentinel::queryStatus));
    }

    /** The query results of all servers except those that are down, which are reported separately. */
    Stream<QueryStatus> queryStatusesOfRunning() {
        return Stream.concat(
                servers()
                        .filter(server ->
                                server.isReachable() || !server.queryStatus().hasAllFailed())
                        .map(Server::queryStatus),
                sentinels.stream()
                        .filter(sentinel -> sentinel.view().reachable()
                                || !sentinel.queryStatus().hasAllFailed())
                        .map(Sentinel::queryStatus));
    }

    boolean isCluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    /** Present if the replica is only unreachable because it has a provider's internal address. */
    Optional<HiddenReplica> asHiddenReplica(ShardServers shard, Server replica) {
        return HiddenReplica.of(deployment, shard.shard(), replica.node());
    }

    /** Builds the redis-cli commands that fixes suggest. */
    RedisCli cli() {
        return RedisCli.of(deployment);
    }

    /** Whether all servers are on this machine, where an outage hits all anyway and no traffic crosses a network. */
    boolean isLocal() {
        return servers().map(Server::address).allMatch(NodeAddress::isLoopback)
                && sentinels.stream().map(Sentinel::address).allMatch(NodeAddress::isLoopback);
    }

    /** Whether the servers name each other by other addresses than those by which this process reaches them. */
    boolean isTranslated() {
        Stream<Fields> replies =
                Stream.concat(servers().map(Server::info), sentinels.stream().map(Sentinel::masterFields));
        return replies.flatMap(ObservedFacts::addresses)
                .anyMatch(address ->
                        !deployment.addressTranslation().apply(address).equals(address));
    }

    /** The primary's address in a replica's INFO (master_host, master_port) or in SENTINEL MASTER (ip, port). */
    private static Stream<NodeAddress> addresses(Fields fields) {
        return Stream.of(List.of("master_host", "master_port"), List.of("ip", "port"))
                .filter(names -> !fields.text(names.get(0)).isEmpty() && fields.number(names.get(1), 0) > 0)
                .map(names -> new NodeAddress(fields.text(names.get(0)), (int) fields.number(names.get(1), 0)));
    }

    /** A copy without the servers at which one of these queries failed. */
    ObservedFacts onlyServersAnswering(Set<Query> queries) {
        return with(
                server -> Optional.of(server).filter(each -> each.queryStatus().hasSucceeded(queries)),
                sentinels.stream()
                        .filter(sentinel -> sentinel.queryStatus().hasSucceeded(queries))
                        .toList(),
                slotAnomalies);
    }

    /** A copy with write rates measured against earlier facts, and only the slot anomalies that both have. */
    ObservedFacts comparedWith(ObservedFacts before) {
        Map<NodeAddress, Server> earlier =
                before.servers().collect(Collectors.toMap(Server::address, Function.identity(), (one, _) -> one));
        return with(
                server -> Optional.of(
                        server.comparedWith(earlier.get(server.address()), collectedAtNanos - before.collectedAtNanos)),
                sentinels,
                slotAnomalies.intersect(before.slotAnomalies));
    }

    private ObservedFacts with(
            Function<Server, Optional<Server>> change, List<Sentinel> newSentinels, SlotAnomalies anomalies) {
        return new ObservedFacts(
                deployment,
                collectedAtNanos,
                topology,
                discoveryError,
                shards.stream().map(shard -> shard.with(change)).toList(),
                newSentinels,
                electorate,
                strayAddresses,
                anomalies,
                trials,
                certificates,
                configUnsupported);
    }
}
