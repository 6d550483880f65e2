package dev.lockstep.doctor;

import static dev.lockstep.doctor.Question.INFO;
import static dev.lockstep.doctor.Question.SETTINGS;

import dev.lockstep.doctor.Rule.Notes;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What a primary's death, or a replica's short absence, would cost. */
final class LossRules {

    private static final Pattern BUFFER = Pattern.compile("(?:slave|replica) (\\d+) ");
    private static final long LATE_SECONDS = 10;
    /** How long a replica may be away, for a restart or a cut, without having to copy everything. */
    private static final long ABSENCE_SECONDS = 60;
    /** The length of a short loss of the connection, which shows only by the full copy that follows. */
    private static final long CUT_SECONDS = 5;
    /** Less than this is copied in some seconds. */
    private static final long MUCH_DATA = 1L << 30;

    static final List<Rule> ALL = List.of(
            Rule.of("loss-now", Set.of(INFO), LossRules::lossNow),
            Rule.of("no-replica", Set.of(INFO), LossRules::noReplica).settling(),
            Rule.now("replica-behind", Set.of(), LossRules::replicaBehind).settling(),
            Rule.of("empty-restart", Set.of(INFO, SETTINGS), LossRules::emptyRestart),
            Rule.of("no-fence", Set.of(INFO, SETTINGS), LossRules::noFence),
            Rule.of("backlog-small", Set.of(INFO, SETTINGS), LossRules::backlogSmall),
            Rule.of("replica-buffer-small", Set.of(INFO, SETTINGS), LossRules::replicaBufferSmall),
            Rule.of("replication-timeout-short", Set.of(SETTINGS), LossRules::replicationTimeoutShort));

    private LossRules() {}

    private static void lossNow(ObservedFacts facts, Notes notes) {
        facts.primaries().forEach(primary -> {
            ReplicationInfo replication = primary.node().info();
            long offset = replication == null ? 0 : replication.position().offset();
            List<String> replicas = new ArrayList<>();
            long least = Long.MAX_VALUE;
            long soonest = Long.MAX_VALUE;
            for (ReplicationInfo.AttachedReplica replica : primary.attached()) {
                long behind = Math.max(0, offset - replica.offset());
                long lag = Math.max(0, replica.lagSeconds());
                replicas.add("replica " + replica.address() + " lacks " + Server.bytes(behind) + ", heard of " + lag
                        + " s ago");
                least = Math.min(least, behind);
                soonest = Math.min(soonest, lag);
            }
            if (replicas.isEmpty()) {
                return;
            }
            String matters = "If it died now, the last " + Server.bytes(least)
                    + " that it has acknowledged would be lost, or more";
            String cure = "For writes that must not be lost, use Durability.replicas(1) or WAIT";
            Severity severity = soonest >= LATE_SECONDS ? Severity.WARN : Severity.NOTE;
            notes.add(severity, primary.where(), String.join("; ", replicas), matters, cure);
        });
    }

    private static void noReplica(ObservedFacts facts, Notes notes) {
        boolean alone = facts.deployment().mode() == Deployment.Mode.STANDALONE;
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary == null
                    || !primary.isPrimary()
                    || primary.hidesReplication()
                    || !primary.attached().isEmpty()) {
                continue;
            }
            String seen = "primary " + primary.where() + " has no replica online";
            String matters = "When it dies, no replica takes over, and what its disk does not hold is gone";
            String line = facts.isCluster()
                    ? facts.cli()
                            .cluster("add-node NEW_HOST:6379 "
                                    + RedisCli.quoted(primary.address().toString()) + " --cluster-slave")
                    : facts.cli()
                            .at(
                                    new NodeAddress("NEW_HOST", 6379),
                                    "REPLICAOF "
                                            + RedisCli.quoted(primary.address().host()) + " "
                                            + primary.address().port());
            Cure cure = Cure.ofChoice(
                    "Start a server with the same settings, and put its address in here. It loses what keys it has",
                    Promotion.addressed(facts, Cure.of(line)));
            notes.add(alone ? Severity.NOTE : Severity.WARN, primary.where(), seen, matters, cure);
        }
    }

    private static void replicaBehind(ObservedFacts facts, Notes notes) {
        facts.shards().forEach(shard -> shard.replicas().forEach(replica -> replicaBehind(shard, replica, notes)));
    }

    private static void replicaBehind(ShardServers shard, Server replica, Notes notes) {
        ReplicationInfo info = replica.node().info();
        if (!replica.node().reachable() || info == null || info.role() == Role.PRIMARY || info.linkUp()) {
            return;
        }
        if (info.syncInProgress()) {
            notes.warn(
                    replica.where(),
                    "replica " + replica.where() + " is receiving a full copy from its primary"
                            + failingCopies(shard, replica),
                    "Until that is done it cannot take over, and serves old data or none",
                    "Wait for it; if it happens again and again, see its log, its disk, backlog-small and replica-buffer-small");
            return;
        }
        String since = info.linkDownSeconds() < 0 ? "" : " for " + info.linkDownSeconds() + " s";
        notes.warn(
                replica.where(),
                "replica " + replica.where() + " has no link to its primary" + since + failingCopies(shard, replica)
                        + "; its log says why",
                "It serves old data, and lacks every write since if it takes over",
                "The end of its log says why: mostly its masterauth, its disk, or an address that it does not reach ("
                        + info.primary() + ")");
    }

    /** The end of a sentence about a replica that keeps asking for copies and has loaded none; empty for any other. */
    static String failingCopies(ShardServers shard, Server replica) {
        Server primary = shard.primary();
        ReplicationInfo leads = primary == null ? null : primary.node().info();
        if (leads == null) {
            return "";
        }
        boolean waits = leads.replicas().stream()
                .anyMatch(attached -> attached.address().equals(replica.address()) && attached.offset() == 0);
        return waits && shard.repeatsFullCopies()
                ? "; it has not loaded a full copy, and its primary has begun " + shard.fullCopies() + " of them"
                : "";
    }

    private static void emptyRestart(ObservedFacts facts, Notes notes) {
        facts.primaries()
                .filter(primary -> !primary.attached().isEmpty() && TargetSettings.keepsNothing(primary))
                .forEach(primary -> {
                    String supervisor = primary.info().text("process_supervised");
                    boolean restarted = primary.info().is("process_id", "1")
                            || !(supervisor.isEmpty() || supervisor.equals("no") || supervisor.equals("unknown"));
                    String seen = "primary " + primary.where() + " keeps nothing on disk"
                            + (restarted ? ", and something restarts it by itself" : "")
                            + ": save is empty, and appendonly is no";
                    String matters = "If it is restarted before a replica has taken over, it comes back empty, and its"
                            + " replicas empty themselves after it";
                    Cure cure = Cure.of(
                                    "Start each server through guard.sh (docs/guard.md). No server shows that it is guarded, so then accept this finding with --accept empty-restart.\n"
                                            + "Or turn persistence on, which needs room on the disks, and a fork of each server.")
                            .then(facts.targets(primary).set(TargetSettings.APPENDS));
                    notes.add(restarted ? Severity.ERROR : Severity.WARN, primary.where(), seen, matters, cure);
                });
    }

    private static void noFence(ObservedFacts facts, Notes notes) {
        facts.primaries()
                .filter(primary ->
                        !primary.attached().isEmpty() && primary.settings().number("min-replicas-to-write", 0) == 0)
                .forEach(primary -> notes.note(
                        primary.where(),
                        "primary " + primary.where() + " takes writes without any replica: min-replicas-to-write is 0",
                        "If it is cut off from its replicas, it still acknowledges writes, and all of"
                                + " them are lost when it is replaced",
                        Cure.ofChoice(
                                "To refuse all writes whenever no replica is there",
                                primary.set(TargetSettings.NEEDED_REPLICAS, "1"))));
    }

    private static void backlogSmall(ObservedFacts facts, Notes notes) {
        facts.primaries().forEach(primary -> {
            long backlog = primary.settings().number("repl-backlog-size", Long.MAX_VALUE);
            if (backlog / ABSENCE_SECONDS < primary.written()) {
                boolean matters = backlog / CUT_SECONDS < primary.written()
                        || primary.info().number("used_memory", 0) > MUCH_DATA;
                notes.add(
                        matters ? Severity.WARN : Severity.NOTE,
                        primary.where(),
                        "primary " + primary.where() + " has too small a backlog: repl-backlog-size is "
                                + Server.bytes(backlog) + ", and it writes " + Server.bytes(primary.written())
                                + " a second",
                        "A replica that was away for " + backlog / Math.max(1, primary.written())
                                + " s has to copy everything, and cannot take over meanwhile",
                        moreBacklog(primary, backlog, 2 * ABSENCE_SECONDS * primary.written()));
            }
        });
    }

    /** A backlog counts towards maxmemory, so a larger one alone could make the server evict keys or refuse writes. */
    private static Cure moreBacklog(Server primary, long present, long wanted) {
        Cure larger = primary.set("repl-backlog-size", Server.megabytes(wanted));
        long limit = TargetSettings.limit(primary);
        String cost = limit == Long.MAX_VALUE
                ? "If its machine has " + Server.bytes(wanted) + " of memory to spare"
                : "The backlog counts towards maxmemory. Raise that by " + Server.bytes(wanted - present)
                        + " first, or this evicts keys or stops writes";
        return Cure.ofChoice(cost, larger);
    }

    private static void replicaBufferSmall(ObservedFacts facts, Notes notes) {
        facts.primaries().forEach(primary -> {
            Matcher limit = BUFFER.matcher(primary.settings().text("client-output-buffer-limit") + " ");
            long bytes = limit.find() ? Long.parseLong(limit.group(1)) : 0;
            // From Redis 7.0 on a replica may always be as far behind as the backlog is long.
            if (bytes > 0 && primary.info().version().atLeast(7, 0)) {
                bytes = Math.max(bytes, primary.settings().number("repl-backlog-size", 0));
            }
            if (bytes > 0 && bytes / ABSENCE_SECONDS < primary.written()) {
                long wanted = 4 * ABSENCE_SECONDS * primary.written();
                notes.warn(
                        primary.where(),
                        "primary " + primary.where()
                                + " has too small a buffer for replicas: client-output-buffer-limit gives them "
                                + Server.bytes(bytes) + ", and it writes " + Server.bytes(primary.written())
                                + " a second",
                        "A replica that copies everything for longer than " + bytes / Math.max(1, primary.written())
                                + " s is disconnected, and starts again endlessly",
                        Cure.ofChoice(
                                "If its machine has " + Server.bytes(wanted) + " of memory to spare for each replica",
                                primary.set(
                                        "client-output-buffer-limit", "replica " + Server.megabytes(wanted) + " 0 0")));
            }
        });
    }

    /** A replica measures its own timeout against the pings of its primary, and any server of the shard may become that. */
    private static void replicationTimeoutShort(ObservedFacts facts, Notes notes) {
        for (ShardServers shard : facts.shards()) {
            shard.all()
                    .max(Comparator.comparingLong(LossRules::pingSeconds))
                    .ifPresent(slowest -> shard.all().forEach(server -> timeoutShort(server, slowest, notes)));
        }
    }

    private static long pingSeconds(Server server) {
        return server.settings().number("repl-ping-replica-period", 0);
    }

    private static void timeoutShort(Server server, Server slowest, Notes notes) {
        long timeout = server.settings().number("repl-timeout", Long.MAX_VALUE);
        long ping = pingSeconds(slowest);
        if (timeout <= ping) {
            notes.error(
                    server.where(),
                    server.where() + " has too short a repl-timeout: " + timeout + " s, while " + slowest.where()
                            + " pings its replicas every " + ping + " s",
                    "Whenever nothing is written for that long, replicas time out and have to reconnect",
                    server.set("repl-timeout", String.valueOf(Math.max(60, 3 * ping))));
        }
    }
}
