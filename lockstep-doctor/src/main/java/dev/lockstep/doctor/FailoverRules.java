package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.COMMANDS;
import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Health check rules on whether a replica can safely take over. */
final class FailoverRules {

    static final List<Rule> ALL = List.of(
            Rule.ofState("wrong-role", Set.of(), FailoverRules::wrongRole).withStartupGrace(),
            Rule.ofState("foreign-replica", Set.of(), FailoverRules::foreignReplica),
            Rule.ofConfig("nobody-may-take-over", Set.of(INFO, SETTINGS), FailoverRules::nobodyMayTakeOver),
            Rule.ofConfig("replica-writable", Set.of(INFO, SETTINGS), FailoverRules::replicaWritable),
            Rule.ofConfig("replica-drops-keys", Set.of(INFO, SETTINGS), FailoverRules::replicaDropsKeys),
            Rule.ofConfig("renamed-commands", Set.of(COMMANDS), FailoverRules::renamedCommands),
            Rule.ofConfig("one-host", Set.of(), FailoverRules::oneHost));

    private static final Message CHECK_ADDRESSES = Message.join(
            Message.Separator.LINE, Message.of("doctor.unrelated.fix"), Message.of("doctor.unrelated.back-up"));

    private FailoverRules() {}

    private static void wrongRole(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary != null && reportsRole(primary, Role.REPLICA)) {
                reporter.warn(
                        primary.where(),
                        Message.of("doctor.wrong-role.primary", primary.where()),
                        Message.of("doctor.wrong-role.primary.risk"),
                        Message.of("doctor.wrong-role.primary.fix"));
            }
            if (!facts.discoveryError().isEmpty() || hasJustTakenOver(shard)) {
                continue; // the right roles are unknown
            }
            List<Server> primaries = shard.all()
                    .filter(server -> reportsRole(server, Role.PRIMARY))
                    .toList();
            primaries.stream()
                    .filter(second -> !second.equals(primary))
                    .forEach(second -> reporter.warn(
                            second.where(),
                            Message.of("doctor.wrong-role.replica", second.where()),
                            Message.of("doctor.split-brain.risk"),
                            secondPrimaryFix(facts, primary, primaries)));
        }
    }

    private static FixText secondPrimaryFix(ObservedFacts facts, @Nullable Server primary, List<Server> primaries) {
        if (primary == null || !primaries.contains(primary) || facts.isCluster()) {
            return FixText.of(Message.of("doctor.wrong-role.replica.fix"));
        }
        return primaries.stream().anyMatch(other -> other.keys() > 0 && isUnrelatedSeed(facts, other, primary))
                ? FixText.of(CHECK_ADDRESSES)
                : new SplitBrainFix(facts, primaries).text();
    }

    /** Whether only the URI puts this server into the deployment: there are no sentinels, and it shares no history with the primary. */
    private static boolean isUnrelatedSeed(ObservedFacts facts, Server server, Server primary) {
        ReplicationInfo info = server.node().info();
        ReplicationInfo primaryInfo = primary.node().info();
        if (facts.deployment().mode() != Deployment.Mode.STANDALONE
                || !facts.deployment().seeds().contains(server.address())
                || info == null
                || primaryInfo == null) {
            return false;
        }
        HistoryGraph histories = new HistoryGraph();
        histories.learn(info);
        histories.learn(primaryInfo);
        return !histories.areRelated(
                info.position().replicationId(), primaryInfo.position().replicationId());
    }

    /**
     * Reports a replica that replicates from a primary outside its shard, as when another group has reused an address. Its replication ID
     * is then neither the current nor the previous ID of the shard's primary.
     */
    private static void foreignReplica(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            ReplicationInfo primaryInfo = primary == null ? null : infoInRole(primary, Role.PRIMARY);
            if (primary == null || primaryInfo == null || facts.isCluster()) {
                continue;
            }
            String primaryId = primaryInfo.position().replicationId();
            for (Server replica : shard.replicas()) {
                ReplicationInfo info = infoInRole(replica, Role.REPLICA);
                if (info != null
                        && info.linkUp()
                        && !info.position().replicationId().equals(primaryId)
                        && !info.position().replicationId().equals(primaryInfo.parentReplicationId())
                        && shard.all().noneMatch(member -> member.address().equals(info.primary()))) {
                    reporter.warn(
                            replica.where(),
                            Message.of("doctor.foreign-replica", replica.where(), info.primary()),
                            Message.of(
                                    "doctor.foreign-replica.risk", shard.where().label()),
                            isUnrelatedSeed(facts, replica, primary)
                                    ? FixText.of(CHECK_ADDRESSES)
                                    : FixText.of(Message.of("doctor.foreign-replica.fix", primary.where()))
                                            .add(PromotionCommands.translationWarning(facts))
                                            .addOptIn(
                                                    Message.of("doctor.foreign-replica.caveat", info.primary()),
                                                    PromotionCommands.replicaOf(replica, primary.address()))
                                            .add(PromotionCommands.PERSIST_ROLES_ADVICE));
                }
            }
        }
    }

    /** Whether a replica has just been promoted: the topology has no primary yet, and exactly one node reports that role. */
    private static boolean hasJustTakenOver(ShardServers shard) {
        return shard.primary() == null
                && shard.replicas().stream()
                                .filter(replica -> reportsRole(replica, Role.PRIMARY))
                                .count()
                        == 1;
    }

    private static boolean reportsRole(Server server, Role role) {
        return infoInRole(server, role) != null;
    }

    /** Null unless the server is reachable, and reports this role. */
    private static @Nullable ReplicationInfo infoInRole(Server server, Role role) {
        ReplicationInfo info = server.node().info();
        return server.isReachable() && info != null && info.role() == role ? info : null;
    }

    private static void nobodyMayTakeOver(ObservedFacts facts, Reporter reporter) {
        boolean cluster = facts.isCluster();
        if (facts.deployment().mode() == Deployment.Mode.STANDALONE) {
            return;
        }
        String setting = cluster ? "cluster-replica-no-failover" : "replica-priority";
        String forbidding = cluster ? "yes" : "0";
        String allowing = cluster ? "no" : "100";
        for (ShardServers shard : facts.shards()) {
            boolean nonePromotable = !shard.replicas().isEmpty()
                    && shard.replicas().stream()
                            .allMatch(replica -> replica.settings().is(setting, forbidding));
            if (nonePromotable) {
                reporter.error(
                        shard.where(),
                        Message.of("doctor.nobody-may-take-over", shard.where().label(), setting + " " + forbidding),
                        Message.of("doctor.no-quorum.risk"),
                        FixText.of(Message.of("doctor.nobody-may-take-over.fix", setting, allowing))
                                .add(shard.replicas().getFirst().configSetFix(setting, allowing)));
            }
        }
    }

    private static void replicaWritable(ObservedFacts facts, Reporter reporter) {
        facts.servers()
                .filter(server ->
                        server.info().is("role", "slave") && server.settings().is("replica-read-only", "no"))
                .forEach(replica -> reporter.warn(
                        replica.where(),
                        Message.of("doctor.replica-writable", replica.where()),
                        Message.of("doctor.replica-writable.risk"),
                        replica.summarizedConfigSetFix("replica-read-only", "yes")));
    }

    private static void replicaDropsKeys(ObservedFacts facts, Reporter reporter) {
        Message impact = Message.of("doctor.replica-drops-keys.risk");
        for (Server server : possibleReplicas(facts).toList()) {
            if (server.settings().is("replica-ignore-maxmemory", "no")) {
                FixText fix = server.summarizedConfigSetFix("replica-ignore-maxmemory", "yes");
                if (server.settings().is("maxmemory", "0")) {
                    reporter.note(
                            server.where(),
                            Message.of("doctor.replica-drops-keys.no-limit", server.where()),
                            impact,
                            fix);
                } else {
                    Message observed = server.settings().is("maxmemory-policy", "noeviction")
                            ? Message.of("doctor.replica-drops-keys.skips", server.where())
                            : Message.of("doctor.replica-drops-keys.evicts", server.where());
                    reporter.warn(server.where(), observed, impact, fix);
                }
            }
            if (server.settings().is("repl-diskless-load", "flush-before-load")) {
                reporter.warn(
                        server.where(),
                        Message.of("doctor.replica-drops-keys.flushes", server.where()),
                        impact,
                        server.summarizedConfigSetFix("repl-diskless-load", "disabled"));
            }
        }
    }

    /** The replicas, and the primaries that a failover could demote: those with any replica, reachable or not. */
    private static Stream<Server> possibleReplicas(ObservedFacts facts) {
        return facts.shards().stream()
                .flatMap(shard -> shard.all()
                        .filter(server -> server.info().is("role", "slave")
                                || !shard.shard().replicas().isEmpty()));
    }

    private static void renamedCommands(ObservedFacts facts, Reporter reporter) {
        if (facts.deployment().mode() != Deployment.Mode.SENTINEL) {
            return;
        }
        facts.servers()
                .filter(server -> !server.unknownCommands().isEmpty())
                .forEach(server -> reporter.warn(
                        server.where(),
                        Message.of(
                                "doctor.renamed-commands",
                                server.where(),
                                String.join(", ", new TreeSet<>(server.unknownCommands()))),
                        Message.of("doctor.renamed-commands.risk"),
                        Message.of("doctor.renamed-commands.fix")));
    }

    private static void oneHost(ObservedFacts facts, Reporter reporter) {
        if (facts.isLocal()) {
            return;
        }
        for (ShardServers shard : facts.shards()) {
            if (shard.replicas().stream()
                    .anyMatch(replica -> facts.asHiddenReplica(shard, replica).isPresent())) {
                continue; // a hidden replica has a provider's internal address, which does not identify its machine
            }
            List<String> hosts = shard.all()
                    .map(server -> server.address().host())
                    .distinct()
                    .toList();
            if (hosts.size() == 1 && shard.all().count() > 1) {
                reporter.warn(
                        shard.where(),
                        Message.of("doctor.one-host", shard.where().label(), hosts.getFirst()),
                        Message.of("doctor.one-host.risk"),
                        Message.of("doctor.one-host.fix"));
            }
        }
    }
}
