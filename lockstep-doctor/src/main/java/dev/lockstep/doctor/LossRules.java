package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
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

/**
 * Health check rules on how much data a primary's failure would lose, and on whether a replica could recover from a short disconnect.
 *
 * <p>Each rule reads the collected server replies, and reports findings as (location, observation, impact, fix). Commands in a fix are only
 * printed; risky ("opt-in") commands are printed commented out, after a caveat.
 */
final class LossRules {

    private static final Pattern REPLICA_BUFFER_LIMIT = Pattern.compile("(?:slave|replica) (\\d+) ");
    private static final long ACK_AGE_WARNING_SECONDS = 10;
    /** How long a replica should be able to stay disconnected without needing a full sync. */
    private static final long ABSENCE_SECONDS = 60;
    /** If the backlog cannot cover even this short a disconnect, the finding is a warning rather than a note. */
    private static final long BRIEF_DISCONNECT_SECONDS = 5;
    /** Above this size a full sync takes more than a few seconds, so a small backlog is a warning too. */
    private static final long LARGE_DATASET_BYTES = 1L << 30;

    /**
     * Each rule has a code, the queries that a server must have answered to be checked, and the check itself. With startup grace, findings
     * are only notes while a server of the shard has just started.
     */
    static final List<Rule> ALL = List.of(
            Rule.ofConfig("loss-now", Set.of(INFO), LossRules::lossNow),
            Rule.ofConfig("no-replica", Set.of(INFO), LossRules::noReplica).withStartupGrace(),
            Rule.ofState("replica-behind", Set.of(), LossRules::replicaBehind).withStartupGrace(),
            Rule.ofConfig("empty-restart", Set.of(INFO, SETTINGS), LossRules::emptyRestart),
            Rule.ofConfig("no-fence", Set.of(INFO, SETTINGS), LossRules::noMinReplicasToWrite),
            Rule.ofConfig("backlog-small", Set.of(INFO, SETTINGS), LossRules::backlogSmall),
            Rule.ofConfig("replica-buffer-small", Set.of(INFO, SETTINGS), LossRules::replicaBufferSmall),
            Rule.ofConfig("replication-timeout-short", Set.of(SETTINGS), LossRules::replicationTimeoutShort));

    private LossRules() {}

    /** Reports how much would be lost if the primary failed now: the lag of its most up-to-date replica. */
    private static void lossNow(ObservedFacts facts, Reporter reporter) {
        facts.primaries().forEach(primary -> {
            ReplicationInfo replication = primary.node().info();
            long offset = replication == null ? 0 : replication.position().offset();
            List<String> replicas = new ArrayList<>();
            long minLagBytes = Long.MAX_VALUE;
            long minAckAgeSeconds = Long.MAX_VALUE;
            for (ReplicationInfo.AttachedReplica replica : primary.onlineReplicas()) {
                long lagBytes = Math.max(0, offset - replica.offset());
                long ackAgeSeconds = Math.max(0, replica.lagSeconds());
                replicas.add("replica " + replica.address() + " lacks " + Server.formatBytes(lagBytes) + ", heard of "
                        + ackAgeSeconds + " s ago");
                minLagBytes = Math.min(minLagBytes, lagBytes);
                minAckAgeSeconds = Math.min(minAckAgeSeconds, ackAgeSeconds);
            }
            if (replicas.isEmpty()) {
                return;
            }
            String impact = "If it died now, the last " + Server.formatBytes(minLagBytes)
                    + " that it has acknowledged would be lost, or more";
            String fix = "For writes that must not be lost, use Durability.replicas(1) or WAIT";
            Severity severity = minAckAgeSeconds >= ACK_AGE_WARNING_SECONDS ? Severity.WARN : Severity.NOTE;
            reporter.add(severity, primary.where(), String.join("; ", replicas), impact, fix);
        });
    }

    private static void noReplica(ObservedFacts facts, Reporter reporter) {
        boolean standalone = facts.deployment().mode() == Deployment.Mode.STANDALONE;
        for (ShardServers shard : facts.shards()) {
            Server primary = shard.primary();
            if (primary == null
                    || !primary.isPrimary()
                    || primary.hidesReplication()
                    || !primary.onlineReplicas().isEmpty()) {
                continue;
            }
            String observed = "primary " + primary.where() + " has no replica online";
            String impact = "When it dies, no replica takes over, and what its disk does not hold is gone";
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
            FixText fix = FixText.ofOptIn(
                    "Start a server with the same settings, and put its address in here. It loses what keys it has",
                    PromotionCommands.optInIfTranslated(facts, FixText.of(line)));
            reporter.add(standalone ? Severity.NOTE : Severity.WARN, primary.where(), observed, impact, fix);
        }
    }

    private static void replicaBehind(ObservedFacts facts, Reporter reporter) {
        facts.shards().forEach(shard -> shard.replicas().forEach(replica -> replicaBehind(shard, replica, reporter)));
    }

    private static void replicaBehind(ShardServers shard, Server replica, Reporter reporter) {
        ReplicationInfo info = replica.node().info();
        if (!replica.node().reachable() || info == null || info.role() == Role.PRIMARY || info.linkUp()) {
            return;
        }
        if (info.syncInProgress()) {
            reporter.warn(
                    replica.where(),
                    "replica " + replica.where() + " is receiving a full copy from its primary"
                            + describeFailingFullSyncs(shard, replica),
                    "Until that is done it cannot take over, and serves old data or none",
                    "Wait for it; if it happens again and again, see its log, its disk, backlog-small and replica-buffer-small");
            return;
        }
        String since = info.linkDownSeconds() < 0 ? "" : " for " + info.linkDownSeconds() + " s";
        reporter.warn(
                replica.where(),
                "replica " + replica.where() + " has no link to its primary" + since
                        + describeFailingFullSyncs(shard, replica) + "; its log says why",
                "It serves old data, and lacks every write since if it takes over",
                "The end of its log says why: mostly its masterauth, its disk, or an address that it does not reach ("
                        + info.primary() + ")");
    }

    /** A phrase to append to a message if the replica keeps requesting full syncs and has loaded none; otherwise empty. */
    static String describeFailingFullSyncs(ShardServers shard, Server replica) {
        Server primary = shard.primary();
        ReplicationInfo primaryInfo = primary == null ? null : primary.node().info();
        if (primaryInfo == null) {
            return "";
        }
        boolean hasAcknowledgedNothing = primaryInfo.replicas().stream()
                .anyMatch(attached -> attached.address().equals(replica.address()) && attached.offset() == 0);
        return hasAcknowledgedNothing && shard.hasRepeatedFullSyncs()
                ? "; it has not loaded a full copy, and its primary has begun " + shard.fullSyncs() + " of them"
                : "";
    }

    private static void emptyRestart(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> !primary.onlineReplicas().isEmpty() && RecommendedSettings.hasNoPersistence(primary))
                .forEach(primary -> {
                    String supervisor = primary.info().text("process_supervised");
                    // Process ID 1 indicates a container, which is usually restarted automatically.
                    boolean autoRestarted = primary.info().is("process_id", "1")
                            || !(supervisor.isEmpty() || supervisor.equals("no") || supervisor.equals("unknown"));
                    String observed = "primary " + primary.where() + " keeps nothing on disk"
                            + (autoRestarted ? ", and something restarts it by itself" : "")
                            + ": save is empty, and appendonly is no";
                    String impact = "If it is restarted before a replica has taken over, it comes back empty, and its"
                            + " replicas empty themselves after it";
                    FixText fix = FixText.of(
                                    "Start each server through guard.sh (docs/guard.md). No server shows that it is guarded, so then accept this finding with --accept empty-restart.\n"
                                            + "Or turn persistence on, which needs room on the disks, and a fork of each server.")
                            .add(facts.recommendedSettings(primary).fixFor(RecommendedSettings.APPENDONLY));
                    reporter.add(
                            autoRestarted ? Severity.ERROR : Severity.WARN, primary.where(), observed, impact, fix);
                });
    }

    private static void noMinReplicasToWrite(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> !primary.onlineReplicas().isEmpty()
                        && primary.settings().number("min-replicas-to-write", 0) == 0)
                .forEach(primary -> reporter.note(
                        primary.where(),
                        "primary " + primary.where() + " takes writes without any replica: min-replicas-to-write is 0",
                        "If it is cut off from its replicas, it still acknowledges writes, and all of"
                                + " them are lost when it is replaced",
                        FixText.ofOptIn(
                                "To refuse all writes whenever no replica is there",
                                primary.configSetFix(RecommendedSettings.MIN_REPLICAS_TO_WRITE, "1"))));
    }

    private static void backlogSmall(ObservedFacts facts, Reporter reporter) {
        facts.primaries().forEach(primary -> {
            long backlogBytes = primary.settings().number("repl-backlog-size", Long.MAX_VALUE);
            if (backlogBytes / ABSENCE_SECONDS < primary.writeBytesPerSecond()) {
                boolean serious = backlogBytes / BRIEF_DISCONNECT_SECONDS < primary.writeBytesPerSecond()
                        || primary.info().number("used_memory", 0) > LARGE_DATASET_BYTES;
                reporter.add(
                        serious ? Severity.WARN : Severity.NOTE,
                        primary.where(),
                        "primary " + primary.where() + " has too small a backlog: repl-backlog-size is "
                                + Server.formatBytes(backlogBytes) + ", and it writes "
                                + Server.formatBytes(primary.writeBytesPerSecond())
                                + " a second",
                        "A replica that was away for " + backlogBytes / Math.max(1, primary.writeBytesPerSecond())
                                + " s has to copy everything, and cannot take over meanwhile",
                        largerBacklogFix(primary, backlogBytes, 2 * ABSENCE_SECONDS * primary.writeBytesPerSecond()));
            }
        });
    }

    /** A backlog counts towards maxmemory, so a larger one alone could make the server evict keys or refuse writes. */
    private static FixText largerBacklogFix(Server primary, long currentBytes, long wantedBytes) {
        FixText larger = primary.configSetFix("repl-backlog-size", Server.megabytes(wantedBytes));
        long limit = RecommendedSettings.maxMemoryBytes(primary);
        String caveat = limit == Long.MAX_VALUE
                ? "If its machine has " + Server.formatBytes(wantedBytes) + " of memory to spare"
                : "The backlog counts towards maxmemory. Raise that by "
                        + Server.formatBytes(wantedBytes - currentBytes)
                        + " first, or this evicts keys or stops writes";
        return FixText.ofOptIn(caveat, larger);
    }

    private static void replicaBufferSmall(ObservedFacts facts, Reporter reporter) {
        facts.primaries().forEach(primary -> {
            Matcher limit = REPLICA_BUFFER_LIMIT.matcher(primary.settings().text("client-output-buffer-limit") + " ");
            // The hard limit for replicas; 0 means no limit.
            long bytes = limit.find() ? Long.parseLong(limit.group(1)) : 0;
            // From Redis 7.0 on a replica may always be as far behind as the backlog is long.
            if (bytes > 0 && primary.info().version().atLeast(7, 0)) {
                bytes = Math.max(bytes, primary.settings().number("repl-backlog-size", 0));
            }
            if (bytes > 0 && bytes / ABSENCE_SECONDS < primary.writeBytesPerSecond()) {
                long wantedBytes = 4 * ABSENCE_SECONDS * primary.writeBytesPerSecond();
                reporter.warn(
                        primary.where(),
                        "primary " + primary.where()
                                + " has too small a buffer for replicas: client-output-buffer-limit gives them "
                                + Server.formatBytes(bytes) + ", and it writes "
                                + Server.formatBytes(primary.writeBytesPerSecond())
                                + " a second",
                        "A replica that copies everything for longer than "
                                + bytes / Math.max(1, primary.writeBytesPerSecond())
                                + " s is disconnected, and starts again endlessly",
                        FixText.ofOptIn(
                                "If its machine has " + Server.formatBytes(wantedBytes)
                                        + " of memory to spare for each replica",
                                primary.configSetFix(
                                        "client-output-buffer-limit",
                                        "replica " + Server.megabytes(wantedBytes) + " 0 0")));
            }
        });
    }

    /**
     * A replica's repl-timeout must exceed its primary's ping period. Any server may become the primary, so the shard's longest period
     * counts.
     */
    private static void replicationTimeoutShort(ObservedFacts facts, Reporter reporter) {
        for (ShardServers shard : facts.shards()) {
            shard.all()
                    .max(Comparator.comparingLong(LossRules::pingSeconds))
                    .ifPresent(slowest -> shard.all().forEach(server -> timeoutShort(server, slowest, reporter)));
        }
    }

    private static long pingSeconds(Server server) {
        return server.settings().number("repl-ping-replica-period", 0);
    }

    private static void timeoutShort(Server server, Server slowest, Reporter reporter) {
        long timeoutSeconds = server.settings().number("repl-timeout", Long.MAX_VALUE);
        long pingPeriodSeconds = pingSeconds(slowest);
        if (timeoutSeconds <= pingPeriodSeconds) {
            reporter.error(
                    server.where(),
                    server.where() + " has too short a repl-timeout: " + timeoutSeconds + " s, while " + slowest.where()
                            + " pings its replicas every " + pingPeriodSeconds + " s",
                    "Whenever nothing is written for that long, replicas time out and have to reconnect",
                    server.configSetFix("repl-timeout", String.valueOf(Math.max(60, 3 * pingPeriodSeconds))));
        }
    }
}
