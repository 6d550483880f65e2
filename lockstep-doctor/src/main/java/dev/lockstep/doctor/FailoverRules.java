package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.COMMANDS;
import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Whether a replica can take over. */
final class FailoverRules {

    static final List<Rule> ALL = List.of(
            Rule.now("wrong-role", Set.of(), FailoverRules::wrongRole).settling(),
            Rule.now("foreign-replica", Set.of(), FailoverRules::foreignReplica),
            Rule.of("nobody-may-take-over", Set.of(INFO, SETTINGS), FailoverRules::nobodyMayTakeOver),
            Rule.of("replica-writable", Set.of(INFO, SETTINGS), FailoverRules::replicaWritable),
            Rule.of("replica-drops-keys", Set.of(INFO, SETTINGS), FailoverRules::replicaDropsKeys),
            Rule.of("renamed-commands", Set.of(COMMANDS), FailoverRules::renamedCommands),
            Rule.of("one-host", Set.of(), FailoverRules::oneHost));

    private FailoverRules() {}

    private static void wrongRole(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary != null && says(primary, Role.REPLICA)) {
                notes.warn(
                        primary.where(),
                        "primary " + primary.where() + " says that it is a replica",
                        "The shard takes no writes until one of its nodes is a primary",
                        "Wait for the failover that is under way; if there is none, see the other findings");
            }
            if (!facts.problem().isEmpty() || hasJustTakenOver(shard)) {
                continue; // the right roles are unknown
            }
            List<Server> rivals =
                    shard.all().filter(server -> says(server, Role.PRIMARY)).toList();
            rivals.stream()
                    .filter(second -> !second.equals(primary))
                    .forEach(second -> notes.warn(
                            second.where(),
                            "replica " + second.where() + " says that it is a primary",
                            "Applications may write to either one. The one that is made a replica loses all that only it has",
                            primary == null || !rivals.contains(primary) || facts.isCluster()
                                    ? Cure.of(
                                            "If it lasts, see which of them has the data before you make the other one its replica")
                                    : new RivalPrimaries(facts, rivals).cure()));
        }
    }

    /** A link that is up may lead to the primary of another group, whose address was reused. */
    private static void foreignReplica(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            ReplicationInfo leads = primary != null && says(primary, Role.PRIMARY)
                    ? primary.node().info()
                    : null;
            if (primary == null || leads == null || facts.isCluster()) {
                continue;
            }
            for (Server replica : shard.replicas()) {
                ReplicationInfo info =
                        says(replica, Role.REPLICA) ? replica.node().info() : null;
                if (info != null
                        && info.linkUp()
                        && !info.position().history().equals(leads.position().history())
                        && !info.position().history().equals(leads.parentHistory())
                        && shard.all().noneMatch(own -> own.address().equals(info.primary()))) {
                    notes.warn(
                            replica.where(),
                            "replica " + replica.where() + " follows another primary, " + info.primary(),
                            "It serves that server's data, which replaces all data of " + shard.where()
                                    + " if it takes over",
                            new Cure()
                                    .choice(
                                            "To replace its copy of " + info.primary()
                                                    + ", which then has one replica fewer",
                                            Promotion.addressed(facts, Promotion.follow(replica, primary.address())))
                                    .then(Promotion.KEEP_ROLES));
                }
            }
        }
    }

    private static boolean hasJustTakenOver(ShardServers shard) {
        return shard.primary() == null
                && shard.replicas().stream()
                                .filter(replica -> says(replica, Role.PRIMARY))
                                .count()
                        == 1;
    }

    private static boolean says(Server server, Role role) {
        ReplicationInfo info = server.node().info();
        return server.node().reachable() && info != null && info.role() == role;
    }

    private static void nobodyMayTakeOver(ObservedFacts facts, Notes notes) {
        boolean cluster = facts.isCluster();
        if (facts.deployment().mode() == Deployment.Mode.STANDALONE) {
            return;
        }
        for (ShardServers shard : facts.shards()) {
            boolean barred = !shard.replicas().isEmpty()
                    && shard.replicas().stream()
                            .allMatch(replica -> cluster
                                    ? replica.settings().is("cluster-replica-no-failover", "yes")
                                    : replica.settings().is("replica-priority", "0"));
            if (barred) {
                Server first = shard.replicas().get(0);
                notes.error(
                        shard.where(),
                        "no replica of " + shard.where() + " may take over: each has "
                                + (cluster ? "cluster-replica-no-failover yes" : "replica-priority 0"),
                        "When its primary dies, no replica takes over",
                        cluster
                                ? first.set("cluster-replica-no-failover", "no")
                                : first.set("replica-priority", "100"));
            }
        }
    }

    private static void replicaWritable(ObservedFacts facts, Notes notes) {
        facts.servers()
                .filter(server ->
                        server.info().is("role", "slave") && server.settings().is("replica-read-only", "no"))
                .forEach(replica -> notes.warn(
                        replica.where(),
                        "replica " + replica.where() + " takes writes: replica-read-only is no",
                        "A client that writes to it by mistake gets OK. No other server has that write,"
                                + " and the next full copy removes it",
                        replica.set("replica-read-only", "yes")));
    }

    private static void replicaDropsKeys(ObservedFacts facts, Notes notes) {
        String why = "Its offset does not show that. Reads from it miss those keys, and they are lost if it takes over";
        for (Server server : possibleReplicas(facts).toList()) {
            if (server.settings().is("replica-ignore-maxmemory", "no")) {
                Cure cure = server.set("replica-ignore-maxmemory", "yes");
                if (server.settings().is("maxmemory", "0")) {
                    notes.note(
                            server.where(),
                            "as a replica, " + server.where()
                                    + " would drop keys if it had a maxmemory: replica-ignore-maxmemory is no",
                            why,
                            cure);
                } else {
                    String seen = server.settings().is("maxmemory-policy", "noeviction")
                            ? "as a replica, " + server.where()
                                    + " skips its primary's writes when it is full: replica-ignore-maxmemory is no"
                            : "as a replica, " + server.where()
                                    + " may evict keys by itself: replica-ignore-maxmemory is no";
                    notes.warn(server.where(), seen, why, cure);
                }
            }
            if (server.settings().is("repl-diskless-load", "flush-before-load")) {
                notes.warn(
                        server.where(),
                        "as a replica, " + server.where()
                                + " loses its keys if a full copy breaks off: repl-diskless-load is flush-before-load",
                        why,
                        server.set("repl-diskless-load", "disabled"));
            }
        }
    }

    /** A failover makes a primary a replica, so it counts if it has replicas, even such as do not answer. */
    private static Stream<Server> possibleReplicas(ObservedFacts facts) {
        return facts.shards().stream()
                .flatMap(shard -> shard.all()
                        .filter(server -> server.info().is("role", "slave")
                                || !shard.shard().replicas().isEmpty()));
    }

    private static void renamedCommands(ObservedFacts facts, Notes notes) {
        if (facts.deployment().mode() != Deployment.Mode.SENTINEL) {
            return;
        }
        facts.servers()
                .filter(server -> !server.unknown().isEmpty())
                .forEach(server -> notes.warn(
                        server.where(),
                        server.where() + " does not know " + String.join(", ", new TreeSet<>(server.unknown()))
                                + " by name",
                        "Sentinels use it in a failover, which fails unless each of them was told the other name",
                        "For each sentinel: sentinel rename-command GROUP COMMAND OTHER_NAME in its file; or take"
                                + " rename-command out of the server's and use ACL rules"));
    }

    private static void oneHost(ObservedFacts facts, Notes notes) {
        if (facts.isLocal()) {
            return;
        }
        for (ShardServers shard : facts.shards()) {
            if (shard.replicas().stream()
                    .anyMatch(replica -> facts.hidden(shard, replica).isPresent())) {
                continue; // an inner address says nothing of the machine behind the outer one
            }
            List<String> hosts = shard.all()
                    .map(server -> server.address().host())
                    .distinct()
                    .toList();
            if (hosts.size() == 1 && shard.all().count() > 1) {
                notes.warn(
                        shard.where(),
                        "all servers of " + shard.where() + " are on one machine, " + hosts.get(0),
                        "When that machine dies, all copies of its data die together",
                        "Move a replica to another machine");
            }
        }
    }
}
