package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;

/** Derives a {@link FailoverForecast} from the sentinels' replies to {@code SENTINEL MASTER} and {@code SENTINEL CKQUORUM}. */
final class SentinelForecast {

    /** A sentinel pings once a second, so an older ping without a reply is not merely in flight. */
    private static final long IN_FLIGHT_MILLIS = 1_000;

    /** The time that a sentinel needs at most to start a failover, or to learn the result of another's. */
    private static final long FAILOVER_START_MILLIS = 3_000;

    private static final long WRONG_ROLE_GRACE_MILLIS = 20_000;
    private static final long TILT_SECONDS = 30;

    /** A sentinel promotes a replica in one transaction, which fails as a whole if the replica lacks any of these. */
    private static final List<String> PROMOTION_COMMANDS = List.of("slaveof", "config", "client", "exec");

    private static final FailoverForecast UNDETECTED =
            new FailoverForecast(FailoverForecast.Kind.UNDETECTED, Message.of("doctor.failover.sentinel.undetected"));

    private static final FailoverForecast NO_SENTINEL =
            new FailoverForecast(FailoverForecast.Kind.BLOCKED, Message.of("doctor.failover.sentinel.none-reachable"));

    private SentinelForecast() {}

    /** Whether the shard has its new primary, while the leader of the failover still reconfigures the replicas. */
    static boolean isFinishing(ObservedFacts facts, ShardServers shard) {
        return facts.sentinels().stream().anyMatch(sentinel -> isFinishing(sentinel, shard));
    }

    /** Whether this sentinel is that leader. Its flags still describe the former primary. */
    static boolean isFinishing(Sentinel sentinel, ShardServers shard) {
        Server primary = shard.primary();
        return primary != null
                && primary.isReachable()
                && sentinel.view().reachable()
                && sentinel.view().flags().contains("failover_in_progress")
                && sentinel.masterFields().has("runid")
                && !flagsAsDown(sentinel, primary);
    }

    /** An empty run ID means that the sentinel has never reached its primary, which may therefore be this server. */
    private static boolean flagsAsDown(Sentinel sentinel, Server server) {
        String runId = sentinel.masterFields().text("runid");
        return hasFlag(sentinel, "s_down")
                && (runId.isEmpty() || runId.equals(server.node().runId()));
    }

    static Optional<FailoverForecast> of(ObservedFacts facts, ShardServers shard) {
        List<Sentinel> sentinels = facts.sentinels().stream()
                .filter(sentinel -> sentinel.masterFields().has(Sentinel.DOWN_AFTER))
                .toList();
        if (sentinels.isEmpty()) {
            return hasLostAllSentinels(facts) ? Optional.of(NO_SENTINEL) : Optional.empty();
        }
        boolean inProgress = sentinels.stream().anyMatch(sentinel -> hasFlag(sentinel, "failover_in_progress"));
        // The sentinels do not adopt a replica that was promoted by hand.
        Optional<Server> promoted = shard.replicas().stream()
                .filter(replica -> replica.isPrimary() && replica.info().is("loading", "0"))
                .filter(replica -> inProgress
                        || (shard.primary() != null
                                && sentinels.stream()
                                        .anyMatch(sentinel -> replica.address().equals(sentinel.namedPrimary()))))
                .findFirst();
        if (promoted.isPresent()) {
            return promoted.map(FailoverForecast::promoted);
        }
        long quorum = Sentinel.lowestQuorum(sentinels);
        int votes = (int) Math.max(1, Math.min(quorum, sentinels.size()));
        if (!inProgress
                && sentinels.stream().filter(SentinelForecast::missesPrimary).count() < votes) {
            return Optional.of(UNDETECTED);
        }
        if (sentinels.stream().allMatch(sentinel -> sentinel.masterFields().is("num-slaves", "0"))) {
            return Optional.of(FailoverForecast.impossible(Message.of("doctor.failover.sentinel.no-replica")));
        }
        if (sentinels.stream().noneMatch(sentinel -> sentinel.quorumError().isEmpty())) {
            return Optional.of(FailoverForecast.impossible(
                    facts.electorate().silent() > 0
                            ? Message.of("doctor.failover.sentinel.no-quorum")
                            : Message.of("doctor.failover.sentinel.no-quorum-all-up")));
        }
        if (lacksVotes(facts, quorum)) {
            return Optional.of(FailoverForecast.impossible(Message.of("doctor.failover.sentinel.no-votes")));
        }
        if (sentinels.stream().allMatch(sentinel -> skipsAllReplicas(sentinel, shard))) {
            return Optional.of(FailoverForecast.impossible(Message.of("doctor.failover.sentinel.link-down")));
        }
        long detectionMillis = sentinels.stream()
                .mapToLong(SentinelForecast::millisUntilDown)
                .sorted()
                .toArray()[votes - 1];
        // The election starts only when a quorum agrees, which is later if sentinels were down.
        OptionalLong agreedMillis = sentinels.stream()
                .filter(sentinel -> hasFlag(sentinel, "o_down"))
                .mapToLong(sentinel -> sentinel.masterFields().number("o-down-time", 0))
                .max();
        long lateMillis = agreedMillis.orElse(-detectionMillis);
        // A sentinel starts a failover as soon as the quorum agrees, unless it is waiting to retry one.
        boolean awaitsRetry = !inProgress
                && sentinels.size() >= facts.electorate().known()
                && agreedMillis.orElse(0) > FAILOVER_START_MILLIS;
        if (lateMillis <= FailoverForecast.OVERDUE_MILLIS && !awaitsRetry) {
            return FailoverForecast.withoutCandidate(shard)
                    .or(() -> unsyncedReplicaWarning(shard).map(warning -> losesData(detectionMillis, warning)))
                    .or(() ->
                            Optional.of(expected(shard, describeProgress(facts, quorum, inProgress, detectionMillis))));
        }
        if (agreedMillis.isEmpty() && sentinels.size() < quorum) {
            return Optional.of(UNDETECTED); // the sentinels that are out of reach may still see the primary
        }
        // Only an upper bound: a sentinel waits from its last attempt or vote, and reports the time of neither.
        long retrySeconds = sentinels.stream()
                .mapToLong(sentinel -> 2 * sentinel.masterFields().number("failover-timeout", 180_000) / 1_000)
                .max()
                .orElseThrow();
        Message detail = Message.join(
                Separator.PERIOD,
                Message.of("doctor.failover.sentinel.retry", retrySeconds),
                unsyncedReplicaWarning(shard).orElse(Message.EMPTY));
        return FailoverForecast.withoutCandidate(shard)
                .or(() -> Optional.of(FailoverForecast.overdue(lateMillis, detail)));
    }

    /** If no primary was ever found, the discovery error says more. */
    private static boolean hasLostAllSentinels(ObservedFacts facts) {
        return facts.discoveryError().isEmpty()
                && !facts.sentinels().isEmpty()
                && facts.sentinels().stream()
                        .map(Sentinel::view)
                        .allMatch(view -> view.wasProbed() && !view.reachable());
    }

    /** CKQUORUM also counts sentinels that reject vote requests. One of them can still lead the failover, with its own vote. */
    private static boolean lacksVotes(ObservedFacts facts, long quorum) {
        int nonVoting = facts.trials().nonVotingSentinels().size();
        int known = facts.electorate().known();
        return nonVoting > 0
                && known - nonVoting + 1 < Math.max(quorum, facts.electorate().majority());
    }

    /** A sentinel skips a replica that lost its link over ten times down-after-milliseconds before it flagged the primary. */
    private static boolean skipsAllReplicas(Sentinel sentinel, ShardServers shard) {
        Fields master = sentinel.masterFields();
        long limitMillis = master.number("s-down-time", 0)
                + 10 * master.number(Sentinel.DOWN_AFTER, 0)
                + FailoverForecast.LINK_SLACK_MILLIS;
        List<Server> candidates = shard.promotableReplicas();
        return hasFlag(sentinel, "s_down")
                && !candidates.isEmpty()
                && candidates.stream()
                        .allMatch(replica ->
                                1_000 * replica.info().number("master_link_down_since_seconds", 0) > limitMillis);
    }

    /** Unlike a cluster, sentinels promote a replica that has not synced since it started. */
    private static Optional<Message> unsyncedReplicaWarning(ShardServers shard) {
        List<Server> candidates = shard.promotableReplicas();
        long keys = candidates.stream().mapToLong(Server::keys).max().orElse(0);
        return candidates.stream().allMatch(Server::hasNeverSynced)
                ? Optional.of(Message.of("doctor.failover.sentinel.unsynced", Server.formatKeys(Math.max(0, keys))))
                : Optional.empty();
    }

    private static FailoverForecast losesData(long detectionMillis, Message warning) {
        Message eta =
                Message.of("doctor.failover.sentinel.eta", FailoverForecast.secondsUntilPromotion(detectionMillis));
        return new FailoverForecast(FailoverForecast.Kind.LOSES_DATA, Message.join(Separator.PERIOD, eta, warning));
    }

    /** Sentinels do not report their rename-command settings, so these can only be a condition. */
    private static FailoverForecast expected(ShardServers shard, Message progress) {
        List<List<String>> missing = shard.promotableReplicas().stream()
                .map(replica -> PROMOTION_COMMANDS.stream()
                        .filter(replica.unknownCommands()::contains)
                        .toList())
                .toList();
        if (missing.contains(List.of())) {
            return FailoverForecast.expected(progress);
        }
        Message commands = missing.stream()
                .flatMap(List::stream)
                .distinct()
                .map(command -> Message.verbatim(command.toUpperCase(Locale.ROOT)))
                .collect(Message.joining(Separator.COMMA));
        return new FailoverForecast(
                FailoverForecast.Kind.EXPECTED, Message.of("doctor.failover.wait-if-renamed", commands, progress));
    }

    private static Message describeProgress(
            ObservedFacts facts, long quorum, boolean inProgress, long detectionMillis) {
        if (inProgress || detectionMillis <= 0) {
            return Message.of("doctor.failover.sentinel.in-progress");
        }
        long seconds = FailoverForecast.secondsUntilPromotion(detectionMillis);
        // CKQUORUM counts a sentinel that has died with the primary until down-after-milliseconds has passed.
        return facts.electorate().hasMajority() && facts.electorate().answering() >= quorum
                ? Message.of("doctor.failover.sentinel.eta", seconds)
                : Message.of(
                        "doctor.failover.sentinel.eta-if-majority",
                        seconds,
                        facts.electorate().count());
    }

    /** The time since the primary's last valid reply. A sentinel that started later reports less. */
    static long outageMillis(ObservedFacts facts) {
        return facts.sentinels().stream()
                .mapToLong(sentinel -> sentinel.masterFields().number("last-ok-ping-reply", 0))
                .max()
                .orElse(0);
    }

    private static boolean missesPrimary(Sentinel sentinel) {
        return hasFlag(sentinel, "s_down")
                || hasFlag(sentinel, "disconnected")
                || seesReplicaRole(sentinel)
                || silenceMillis(sentinel) > IN_FLIGHT_MILLIS;
    }

    /** The time until the sentinel flags the primary as down; negative if it has. */
    private static long millisUntilDown(Sentinel sentinel) {
        Fields master = sentinel.masterFields();
        long millis = hasFlag(sentinel, "s_down")
                ? -master.number("s-down-time", 0)
                : master.number(Sentinel.DOWN_AFTER, 0) - failingMillis(sentinel);
        return sentinel.info().is("sentinel_tilt", "1")
                ? Math.max(millis, 1_000 * (TILT_SECONDS - sentinel.info().number("sentinel_tilt_since_seconds", 0)))
                : millis;
    }

    private static boolean seesReplicaRole(Sentinel sentinel) {
        return sentinel.masterFields().is("role-reported", "slave");
    }

    /** A primary that reports the role of a replica counts as failing too, after a grace period. */
    private static long failingMillis(Sentinel sentinel) {
        long silenceMillis = silenceMillis(sentinel);
        return seesReplicaRole(sentinel) && silenceMillis <= IN_FLIGHT_MILLIS
                ? sentinel.masterFields().number("role-reported-time", 0) - WRONG_ROLE_GRACE_MILLIS
                : silenceMillis;
    }

    /** As Sentinel counts it: since the oldest unanswered ping, or without a connection since the last valid reply. */
    private static long silenceMillis(Sentinel sentinel) {
        long unanswered = sentinel.masterFields().number("last-ping-sent", 0);
        return unanswered == 0 && hasFlag(sentinel, "disconnected")
                ? sentinel.masterFields().number("last-ok-ping-reply", 0)
                : unanswered;
    }

    private static boolean hasFlag(Sentinel sentinel, String flag) {
        return List.of(sentinel.masterFields().text("flags").split(",", -1)).contains(flag);
    }
}
