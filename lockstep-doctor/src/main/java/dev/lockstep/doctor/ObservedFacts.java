package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Electorate;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.Topology;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * All that the servers of a deployment reported at one moment.
 *
 * @param askedAt monotonic nanoseconds
 * @param topology the topology that the shards come from
 * @param problem why the deployment never had a verified primary; empty if it had
 * @param shards with all servers that are known, those that do not answer as well
 * @param electorate of all sentinels, also where a rule sees only those that answer
 * @param certificates those of the servers that use TLS
 * @param withoutConfig whether a data node has ever said that it does not offer CONFIG, and no primary has offered it
 */
record ObservedFacts(
        Deployment deployment,
        long askedAt,
        Topology topology,
        String problem,
        List<ShardServers> shards,
        List<Sentinel> sentinels,
        Electorate electorate,
        SlotDoubts slots,
        TrialResults tried,
        Map<NodeAddress, CertificateLife> certificates,
        boolean withoutConfig) {

    Stream<Server> servers() {
        return shards.stream().flatMap(ShardServers::all);
    }

    Stream<Server> primaries() {
        return servers().filter(Server::isPrimary);
    }

    /** The target settings of this server's shard. */
    TargetSettings targets(Server server) {
        return new TargetSettings(shards.stream()
                .filter(shard -> shard.name().equals(server.where().shard()))
                .findFirst()
                .orElseThrow());
    }

    WriteCheck writeCheck(Server server) {
        return new WriteCheck(server, targets(server));
    }

    Stream<Answers> answers() {
        return Stream.concat(servers().map(Server::answers), sentinels.stream().map(Sentinel::answers));
    }

    /** Without the servers that are down, which have findings of their own. */
    Stream<Answers> answersOfRunning() {
        return Stream.concat(
                servers()
                        .filter(server ->
                                server.node().reachable() || !server.answers().isNothing())
                        .map(Server::answers),
                sentinels.stream()
                        .filter(sentinel -> sentinel.view().reachable()
                                || !sentinel.answers().isNothing())
                        .map(Sentinel::answers));
    }

    boolean isCluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    Optional<HiddenReplica> hidden(ShardServers shard, Server replica) {
        return HiddenReplica.of(deployment, shard.shard(), replica.node());
    }

    /** For lines that people type. */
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
        Stream<Fields> named =
                Stream.concat(servers().map(Server::info), sentinels.stream().map(Sentinel::group));
        return named.flatMap(ObservedFacts::addresses)
                .anyMatch(address ->
                        !deployment.addressTranslation().apply(address).equals(address));
    }

    /** The primary that a replica's INFO or a sentinel's group names. */
    private static Stream<NodeAddress> addresses(Fields fields) {
        return Stream.of(List.of("master_host", "master_port"), List.of("ip", "port"))
                .filter(names -> !fields.text(names.get(0)).isEmpty() && fields.number(names.get(1), 0) > 0)
                .map(names -> new NodeAddress(fields.text(names.get(0)), (int) fields.number(names.get(1), 0)));
    }

    /** Without the servers that did not answer one of these questions. */
    ObservedFacts answering(Set<Question> questions) {
        return with(
                server -> Optional.of(server).filter(each -> each.answers().answered(questions)),
                sentinels.stream()
                        .filter(sentinel -> sentinel.answers().answered(questions))
                        .toList(),
                slots);
    }

    /** The same with what has been written since an earlier moment, and without doubts that were not there then. */
    ObservedFacts since(ObservedFacts before) {
        Map<NodeAddress, Server> earlier =
                before.servers().collect(Collectors.toMap(Server::address, Function.identity(), (one, same) -> one));
        return with(
                server -> Optional.of(server.since(earlier.get(server.address()), askedAt - before.askedAt)),
                sentinels,
                slots.since(before.slots));
    }

    private ObservedFacts with(Function<Server, Optional<Server>> change, List<Sentinel> others, SlotDoubts doubts) {
        return new ObservedFacts(
                deployment,
                askedAt,
                topology,
                problem,
                shards.stream().map(shard -> shard.with(change)).toList(),
                others,
                electorate,
                doubts,
                tried,
                certificates,
                withoutConfig);
    }
}
