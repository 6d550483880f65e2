package dev.lockstep.doctor;

import static dev.lockstep.doctor.Query.INFO;
import static dev.lockstep.doctor.Query.SETTINGS;

import dev.lockstep.doctor.Rule.Reporter;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.ReplicationLoop;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Health check rules on how much data a primary's failure would lose, and on whether a replica could recover from a short disconnect. */
final class LossRules {

    private static final Pattern REPLICA_BUFFER_LIMIT = Pattern.compile("(?:slave|replica) (\\d+) ");
    private static final long ACK_AGE_WARNING_SECONDS = 10;
    /** How long a replica should be able to stay disconnected without needing a full sync. */
    private static final long ABSENCE_SECONDS = 60;
    /** If the backlog cannot cover even this short a disconnect, the finding is a warning rather than a note. */
    private static final long BRIEF_DISCONNECT_SECONDS = 5;
    /** Above this size a full sync takes more than a few seconds, so a small backlog is a warning too. */
    private static final long LARGE_DATASET_BYTES = 1L << 30;

    static final List<Rule> ALL = List.of(
            Rule.ofConfig("loss-now", Set.of(INFO), LossRules::lossNow),
            Rule.ofConfig("no-replica", Set.of(INFO), LossRules::noReplica).withStartupGrace(),
            Rule.ofState("replica-behind", Set.of(), LossRules::replicaBehind).withStartupGrace(),
            Rule.ofConfig("empty-restart", Set.of(INFO, SETTINGS), LossRules::emptyRestart),
            Rule.ofConfig("stale-restart", Set.of(INFO, SETTINGS), LossRules::staleRestart),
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
            List<Message> replicas = new ArrayList<>();
            long minLagBytes = Long.MAX_VALUE;
            long minAckAgeSeconds = Long.MAX_VALUE;
            for (ReplicationInfo.AttachedReplica replica : primary.onlineReplicas()) {
                long lagBytes = Math.max(0, offset - replica.offset());
                long ackAgeSeconds = Math.max(0, replica.lagSeconds());
                replicas.add(
                        lagBytes == 0
                                ? Message.of("doctor.loss-now.in-sync", replica.address(), ackAgeSeconds)
                                : Message.of(
                                        "doctor.loss-now",
                                        replica.address(),
                                        Server.formatBytes(lagBytes),
                                        ackAgeSeconds));
                minLagBytes = Math.min(minLagBytes, lagBytes);
                minAckAgeSeconds = Math.min(minAckAgeSeconds, ackAgeSeconds);
            }
            if (replicas.isEmpty()) {
                return;
            }
            Message impact = minLagBytes == 0
                    ? Message.of("doctor.loss-now.risk.in-sync")
                    : Message.of("doctor.loss-now.risk", Server.formatBytes(minLagBytes));
            FixText fix = FixText.of(Message.of("doctor.loss-now.fix"));
            Severity severity = minAckAgeSeconds >= ACK_AGE_WARNING_SECONDS ? Severity.WARN : Severity.NOTE;
            reporter.add(severity, primary.where(), Message.join(Separator.SEMICOLON, replicas), impact, fix);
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
            Message observed = Message.of("doctor.no-replica", primary.where());
            Message impact = Message.of("doctor.no-replica.risk");
            NodeAddress address = primary.address();
            RedisCli cli = facts.cli();
            String line = facts.isCluster()
                    ? cli.cluster("add-node NEW_HOST:6379 " + RedisCli.quoted(address.toString()) + " --cluster-slave")
                    : cli.at(new NodeAddress("NEW_HOST", 6379), PromotionCommands.replicaOfCommand(address));
            FixText fix = FixText.of(Message.of("doctor.no-replica.fix"))
                    .add(PromotionCommands.translationWarning(facts))
                    .addOptIn(Message.of("doctor.no-replica.attach"), line);
            reporter.add(standalone ? Severity.NOTE : Severity.WARN, primary.where(), observed, impact, fix);
        }
    }

    private static void replicaBehind(ObservedFacts facts, Reporter reporter) {
        facts.shards().forEach(shard -> shard.replicas().forEach(replica -> replicaBehind(shard, replica, reporter)));
    }

    private static void replicaBehind(ShardServers shard, Server replica, Reporter reporter) {
        ReplicationInfo info = replica.node().info();
        if (!replica.isReachable() || info == null || info.role() == Role.PRIMARY || info.linkUp()) {
            return;
        }
        if (info.syncInProgress()) {
            reporter.warn(
                    replica.where(),
                    Message.join(
                            Separator.SEMICOLON,
                            Message.of("doctor.replica-behind.resync", replica.where()),
                            describeFailingFullSyncs(shard, replica)),
                    Message.of("doctor.replica-behind.resync.risk"),
                    Message.of("doctor.replica-behind.resync.fix"));
            return;
        }
        Message linkDown = info.linkDownSeconds() <= 0
                ? Message.of("doctor.replica-behind.link-down", replica.where())
                : Message.of("doctor.replica-behind.link-down-for", replica.where(), info.linkDownSeconds());
        Optional<Message> loop = ReplicationLoop.describe(replica.address(), shard::infoOf);
        reporter.warn(
                replica.where(),
                Message.join(Separator.SEMICOLON, linkDown, loop.orElse(describeFailingFullSyncs(shard, replica))),
                Message.of("doctor.replica-behind.risk"),
                loop.isPresent()
                        ? Message.of("doctor.replica-behind.loop.fix")
                        : Message.of("doctor.replica-behind.fix", info.primary()));
    }

    /** A clause for a message if the replica keeps requesting full syncs and has loaded none; otherwise empty. */
    static Message describeFailingFullSyncs(ShardServers shard, Server replica) {
        Server primary = shard.primary();
        ReplicationInfo primaryInfo = primary == null ? null : primary.node().info();
        if (primaryInfo == null) {
            return Message.EMPTY;
        }
        boolean hasAcknowledgedNothing = primaryInfo.replicas().stream()
                .anyMatch(attached -> attached.address().equals(replica.address()) && attached.offset() == 0);
        return hasAcknowledgedNothing && shard.hasRepeatedFullSyncs()
                ? Message.of("doctor.replica-behind.repeated", shard.fullSyncs())
                : Message.EMPTY;
    }

    private static void emptyRestart(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> !primary.onlineReplicas().isEmpty() && RecommendedSettings.hasNoPersistence(primary))
                .forEach(primary -> {
                    String supervisor = primary.info().text("process_supervised");
                    // Process ID 1 indicates a container, which is usually restarted automatically.
                    boolean autoRestarted = primary.info().is("process_id", "1")
                            || !(supervisor.isEmpty() || supervisor.equals("no") || supervisor.equals("unknown"));
                    Message observed = autoRestarted
                            ? Message.of("doctor.empty-restart.supervised", primary.where())
                            : Message.of("doctor.empty-restart", primary.where());
                    Message impact = Message.of("doctor.empty-restart.risk");
                    FixText fix = FixText.of(Message.of("doctor.empty-restart.fix"))
                            .add(Message.of("doctor.empty-restart.details"))
                            .add(facts.recommendedSettings(primary).fixFor(RecommendedSettings.APPENDONLY));
                    reporter.add(
                            autoRestarted ? Severity.ERROR : Severity.WARN, primary.where(), observed, impact, fix);
                });
    }

    /** Only a note, since snapshots without an AOF are Redis' default. */
    private static void staleRestart(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> !primary.onlineReplicas().isEmpty()
                        && primary.settings().is(RecommendedSettings.APPENDONLY, "no")
                        && !primary.settings().text("save").isEmpty())
                .forEach(primary -> reporter.note(
                        primary.where(),
                        Message.of("doctor.stale-restart", primary.where()),
                        Message.of("doctor.stale-restart.risk"),
                        FixText.of(Message.of("doctor.empty-restart.fix"))
                                .addOptIn(
                                        Message.of("doctor.setting.appendonly"),
                                        facts.recommendedSettings(primary)
                                                .changeTo(RecommendedSettings.APPENDONLY, "yes"))));
    }

    private static void noMinReplicasToWrite(ObservedFacts facts, Reporter reporter) {
        facts.primaries()
                .filter(primary -> !primary.onlineReplicas().isEmpty()
                        && primary.settings().number("min-replicas-to-write", 0) == 0)
                .forEach(primary -> reporter.note(
                        primary.where(),
                        Message.of("doctor.no-fence", primary.where()),
                        Message.of("doctor.no-fence.risk"),
                        FixText.of(Message.of("doctor.no-fence.fix"))
                                .addOptIn(
                                        Message.of("doctor.no-fence.set"),
                                        facts.recommendedSettings(primary)
                                                .changeTo(RecommendedSettings.MIN_REPLICAS_TO_WRITE, "1"))));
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
                        Message.of(
                                "doctor.backlog-small",
                                primary.where(),
                                Server.formatBytes(backlogBytes),
                                Server.formatBytes(primary.writeBytesPerSecond())),
                        Message.of(
                                "doctor.backlog-small.risk", backlogBytes / Math.max(1, primary.writeBytesPerSecond())),
                        largerBacklogFix(primary, backlogBytes, 2 * ABSENCE_SECONDS * primary.writeBytesPerSecond()));
            }
        });
    }

    /** A backlog counts towards maxmemory, so a larger one alone could make the server evict keys or refuse writes. */
    private static FixText largerBacklogFix(Server primary, long currentBytes, long wantedBytes) {
        FixText larger = primary.configSetFix("repl-backlog-size", Server.megabytes(wantedBytes));
        long limit = primary.maxMemoryBytes();
        Message caveat = limit == Long.MAX_VALUE
                ? Message.of("doctor.backlog-small.memory", Server.formatBytes(wantedBytes))
                : Message.of("doctor.backlog-small.maxmemory", Server.formatBytes(wantedBytes - currentBytes));
        return FixText.of(Message.of("doctor.backlog-small.fix", Server.megabytes(wantedBytes)))
                .addOptIn(caveat, larger);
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
            long writeRate = primary.writeBytesPerSecond();
            if (bytes > 0 && bytes / ABSENCE_SECONDS < writeRate) {
                long wantedBytes = 4 * ABSENCE_SECONDS * writeRate;
                String wanted = Server.megabytes(wantedBytes);
                reporter.warn(
                        primary.where(),
                        Message.of(
                                "doctor.replica-buffer-small",
                                primary.where(),
                                Server.formatBytes(bytes),
                                Server.formatBytes(writeRate)),
                        Message.of("doctor.replica-buffer-small.risk", bytes / Math.max(1, writeRate)),
                        FixText.of(Message.of("doctor.replica-buffer-small.fix", wanted))
                                .addOptIn(
                                        Message.of(
                                                "doctor.replica-buffer-small.memory", Server.formatBytes(wantedBytes)),
                                        primary.configSetFix(
                                                "client-output-buffer-limit", "replica " + wanted + " 0 0")));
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
                    Message.of(
                            "doctor.replication-timeout-short",
                            server.where(),
                            timeoutSeconds,
                            slowest.where(),
                            pingPeriodSeconds),
                    Message.of("doctor.replication-timeout-short.risk"),
                    server.summarizedConfigSetFix("repl-timeout", String.valueOf(Math.max(60, 3 * pingPeriodSeconds))));
        }
    }
}
