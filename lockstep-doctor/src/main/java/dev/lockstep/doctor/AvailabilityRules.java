package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.CLOCK;
import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.doctor.internal.NoPrimary;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.Keyspace;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Health check rules on whether the servers accept writes now, and on what may soon stop them. */
final class AvailabilityRules {

    private static final long MAX_CLOCK_SKEW_MILLIS = 2_000;

    static final List<Rule> ALL = List.of(
            Rule.ofState("no-primary", Set.of(), AvailabilityRules::noPrimary),
            Rule.ofState("writes-refused", Set.of(INFO), AvailabilityRules::writesRefused),
            Rule.ofState("two-primaries", Set.of(), AvailabilityRules::twoPrimaries),
            Rule.ofState("two-deployments", Set.of(), AvailabilityRules::twoDeployments),
            Rule.ofState("replica-down", Set.of(), AvailabilityRules::replicaDown),
            Rule.ofState("save-failed", Set.of(INFO), AvailabilityRules::saveFailed),
            Rule.ofConfig("memory-full", Set.of(INFO), AvailabilityRules::memoryFull),
            Rule.ofConfig("nothing-to-evict", Set.of(INFO, SETTINGS), AvailabilityRules::nothingToEvict),
            Rule.ofConfig("clients-full", Set.of(INFO, SETTINGS), AvailabilityRules::clientsFull),
            Rule.ofConfig("no-free-connection", Set.of(), AvailabilityRules::lastConnectionTaken),
            Rule.ofConfig("address-spreads", Set.of(), AvailabilityRules::loadBalancedAddress),
            Rule.ofConfig("open-to-all", Set.of(SETTINGS), AvailabilityRules::openToAll),
            Rule.ofConfig("clocks-apart", Set.of(CLOCK), AvailabilityRules::clocksApart));

    private AvailabilityRules() {}

    /** Covers three cases: no primary was ever found, a proxy cannot reach its backends, or a shard's primary is unreachable. */
    private static void noPrimary(ObservedFacts facts, Reporter reporter) {

        if (!facts.discoveryError().isEmpty()) {
            noPrimaryFound(facts, reporter);
            return;
        }
        EndpointProbe.ProxyFailure proxyFailure = facts.trials().proxyFailure();
        if (proxyFailure != null) {
            reporter.error(
                    proxyFailure.failedKeys() == EndpointProbe.PROXY_TEST_KEYS
                            ? Location.DEPLOYMENT
                            : facts.shards().getFirst().where(),
                    Message.of(
                            "doctor.no-primary.proxy",
                            proxyFailure.failedKeys(),
                            EndpointProbe.PROXY_TEST_KEYS,
                            proxyFailure.error()),
                    Message.of("doctor.no-primary.proxy.risk"),
                    Message.of("doctor.no-primary.proxy.fix"));
        }
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (shard.hasReachablePrimary()) {
                continue;
            }
            boolean hasNoSlots = shard.shard().slots().isEmpty();
            // While it loads, a server reports an unrelated replication ID, and so does not count as the primary.
            Optional<Server> loading = shard.all()
                    .filter(server -> server.isPrimary() && server.info().is("loading", "1"))
                    .findFirst();
            reporter.add(
                    hasNoSlots ? Severity.WARN : Severity.ERROR, // without slots it has no keys either
                    primary == null ? shard.where() : primary.where(),
                    loading.map(server -> NoPrimary.inShard(
                                    shard.shard(),
                                    facts.isCluster(),
                                    Message.of("doctor.no-primary.loading", server.where())))
                            .orElse(NoPrimary.describe(shard.shard(), facts.isCluster())),
                    hasNoSlots ? Message.of("doctor.no-primary.no-slots.risk") : NoPrimary.RISK,
                    loading.map(_ -> FixText.of(WriteCheck.LOADING_FIX))
                            .or(() -> OutageFixes.forOutage(facts, shard))
                            .orElse(FixText.of(NoPrimary.FIX)));
        }
    }

    private static void noPrimaryFound(ObservedFacts facts, Reporter reporter) {
        FixText fixes = facts.shards().stream()
                .flatMap(shard -> OutageFixes.forOutage(facts, shard).stream())
                .collect(FixText.joining());
        // The discovery error lists every server, and guesses at what the forecast knows.
        Message problem = facts.shards().stream()
                .filter(shard -> shard.primary() != null
                        && FailoverForecast.of(facts, shard).isPresent())
                .findFirst()
                .map(shard -> NoPrimary.describe(shard.shard(), facts.isCluster()))
                .orElse(facts.discoveryError());
        reporter.error(
                Location.DEPLOYMENT,
                problem,
                fixes.isEmpty() ? Message.of("doctor.no-primary.discovery.risk") : NoPrimary.RISK,
                fixes.isEmpty() ? FixText.of(Message.of("doctor.no-primary.discovery.fix")) : fixes);
    }

    private static void writesRefused(ObservedFacts facts, Reporter reporter) {
        for (Server primary : facts.shardPrimaries()) {
            for (WriteCheck.Refusal refusal : facts.writeCheck(primary).refusals()) {
                reporter.error(
                        primary.where(),
                        Message.of("doctor.writes-refused", primary.where(), refusal.error()),
                        Message.of("doctor.writes-refused.risk"),
                        refusal.fix());
            }
        }
    }

    /** Skips hidden replicas, which are unreachable only because they have a provider's internal address. */
    private static void replicaDown(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            for (Server replica : shard.replicas()) {
                if (!replica.isReachable()
                        && facts.asHiddenReplica(shard, replica).isEmpty()) {
                    replicaDown(facts, shard, replica, reporter);
                }
            }
        }
    }

    private static void replicaDown(ObservedFacts facts, ShardServers shard, Server replica, Reporter reporter) {
        Node node = replica.node();
        Message unreachable = describeUnreachable(
                Message.of("doctor.where.replica", replica.where()), node.wasProbed(), node.problemMessage());
        // If the primary lists the replica as in sync, the replica is running, and only this process cannot reach it.
        boolean inSync = shard.shard().hasInStep(node);
        reporter.warn(
                replica.where(),
                Message.join(Separator.SEMICOLON, unreachable, LossRules.describeFailingFullSyncs(shard, replica)),
                inSync ? Message.of("doctor.replica-down.in-sync.risk") : Message.of("doctor.replica-down.risk"),
                inSync
                        ? FixText.of(Message.of("doctor.replica-down.in-sync.fix"))
                        : OutageFixes.forRunningServer(replica).orElseGet(() -> startOrForget(facts, shard)));
    }

    private static FixText startOrForget(ObservedFacts facts, ShardServers shard) {
        // After the promotion of an empty replica, the former primary's files are the only copy.
        boolean primaryIsEmpty = shard.primary() != null && shard.primary().keys() == 0;
        FixText fix = primaryIsEmpty ? FixText.of(Message.of("doctor.replica-down.empty-primary")) : new FixText();
        return fix.add(Message.of("doctor.replica-down.fix")).add(SentinelRules.forgetReplicaFix(facts));
    }

    static Message describeUnreachable(Message server, boolean polled, @Nullable Message problem) {
        return polled
                ? Message.of("doctor.server.unreachable", server, problem)
                : Message.of("doctor.server.not-polled", server);
    }

    private static void saveFailed(ObservedFacts facts, Reporter reporter) {
        facts.servers().forEach(server -> {
            List<String> failedFields = facts.writeCheck(server).nonBlockingSaveFailures();
            if (!failedFields.isEmpty()) {
                reporter.warn(
                        server.where(),
                        Message.of("doctor.save-failed", server.where(), String.join(":err, ", failedFields)),
                        Message.of("doctor.save-failed.risk"),
                        facts.writeCheck(server).failedSaveFix());
            }
        });
    }

    private static void memoryFull(ObservedFacts facts, Reporter reporter) {
        facts.primaries().forEach(primary -> {
            WriteCheck check = facts.writeCheck(primary);
            if (check.isNearlyFull() && check.usedBytes() <= check.maxMemoryBytes()) {
                reporter.warn(
                        primary.where(),
                        Message.of(
                                "doctor.memory-full",
                                primary.where(),
                                Server.formatBytes(check.usedBytes()),
                                Server.formatBytes(check.maxMemoryBytes())),
                        Message.of("doctor.memory-full.risk"),
                        check.memoryFix());
            }
        });
    }

    private static void nothingToEvict(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> primary.settings().number("maxmemory", 0) > 0
                        && primary.settings().text("maxmemory-policy").startsWith("volatile-"))
                .filter(primary ->
                        Keyspace.of(primary.info().values()).stream().anyMatch(database -> database.expires() == 0))
                .forEach(primary -> reporter.warn(
                        primary.where(),
                        Message.of(
                                "doctor.nothing-to-evict",
                                primary.where(),
                                primary.settings().text("maxmemory-policy")),
                        Message.of("doctor.nothing-to-evict.risk"),
                        FixText.of(Message.of("doctor.nothing-to-evict.fix"))
                                .addOptIn(
                                        Message.of("doctor.nothing-to-evict.policy"),
                                        facts.recommendedSettings(primary)
                                                .changeTo("maxmemory-policy", "allkeys-lru"))));
    }

    private static void clientsFull(ObservedFacts facts, Reporter reporter) {
        facts.servers().forEach(server -> {
            long maxClients = server.settings().number("maxclients", Long.MAX_VALUE);
            long connected = server.info().number("connected_clients", 0);
            if (connected >= maxClients - maxClients / 10) {
                reporter.warn(
                        server.where(),
                        Message.of("doctor.clients-full", server.where(), connected, maxClients),
                        Message.of("doctor.clients-full.risk"),
                        FixText.of(Message.of("doctor.clients-full.fix"))
                                .addOptIn(
                                        Message.of("doctor.clients-full.double"),
                                        server.configSetFix("maxclients", String.valueOf(2 * maxClients))));
            }
        });
    }

    /**
     * The health check needs two connections. If only one is free, topology polling succeeds, but the queries fail with the maxclients
     * error.
     */
    private static void lastConnectionTaken(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(server -> server.isReachable()
                        && server.queryStatus().errors().values().stream()
                                .map(Message::toString)
                                .anyMatch(ErrorReplies::isMaxClients))
                .forEach(server -> reporter.error(
                        server.where(),
                        Message.of("doctor.no-free-connection", server.where()),
                        Message.of("doctor.no-free-connection.risk"),
                        OutageFixes.forMaxClients(server)));
    }

    private static void twoPrimaries(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(server -> facts.trials().splitBrainAddresses().contains(server.address()))
                .forEach(server -> reporter.error(
                        server.where(),
                        Message.of("doctor.two-primaries", server.address()),
                        Message.of("doctor.split-brain.risk"),
                        Message.of("doctor.two-primaries.fix")));
    }

    private static void twoDeployments(ObservedFacts facts, Reporter reporter) {
        for (NodeAddress stray : facts.strayAddresses()) {
            reporter.error(
                    Location.ofServer(null, stray),
                    Message.of("doctor.two-deployments", stray),
                    Message.of("doctor.two-deployments.risk"),
                    Message.of("doctor.two-deployments.fix"));
        }
    }

    private static void loadBalancedAddress(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(server -> facts.trials().loadBalancedAddresses().contains(server.address()))
                .forEach(server -> reporter.note(
                        server.where(),
                        Message.of("doctor.address-spreads", server.address()),
                        Message.of("doctor.address-spreads.risk"),
                        Message.of("doctor.address-spreads.fix")));
    }

    private static void openToAll(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(server -> facts.trials().unauthenticatedNodes().contains(server.address())
                        && !server.address().isLoopback())
                .forEach(server -> reporter.error(
                        server.where(),
                        Message.of("doctor.open-to-all", server.where()),
                        Message.of("doctor.open-to-all.risk"),
                        Message.of("doctor.open-to-all.fix")));
    }

    private static void clocksApart(ObservedFacts facts, Reporter reporter) {
        List<Server> byClock = facts.servers()
                .sorted(Comparator.comparingLong(Server::clockSkewMillis))
                .toList();
        if (byClock.isEmpty()) {
            return;
        }
        Server first = byClock.getFirst();
        Server last = byClock.getLast();
        long skewMillis = last.clockSkewMillis() - first.clockSkewMillis();
        if (skewMillis >= MAX_CLOCK_SKEW_MILLIS) {
            reporter.warn(
                    last.where(),
                    Message.of("doctor.clocks-apart", last.where(), skewMillis, first.where()),
                    Message.of("doctor.clocks-apart.risk"),
                    Message.of("doctor.clocks-apart.fix"));
        }
    }
}
