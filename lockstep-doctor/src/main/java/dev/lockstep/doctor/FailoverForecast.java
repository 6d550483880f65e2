package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.ProblemCause;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What the sentinels or the cluster will do about a shard without a reachable primary. It follows their own failure detectors, since
 * this process may have lost the primary at another time than they have, or alone.
 *
 * @param advice one line that makes sense alone
 */
record FailoverForecast(Kind kind, Message advice) {

    enum Kind {
        /** The failover will start, or is in progress. */
        EXPECTED,
        /** The failover will promote a replica that may be empty. */
        LOSES_DATA,
        /** The failure detectors still get replies from the primary. */
        UNDETECTED,
        /** The failover cannot happen, or is overdue. */
        BLOCKED
    }

    /** From the detection of a failure to the promotion, if the first election succeeds. */
    private static final long ELECTION_MILLIS = 2_000;
    /** Longer than Sentinel's election timeout. After a failed election the next one is minutes away. */
    static final long OVERDUE_MILLIS = 15_000;

    /** INFO counts whole seconds, and the servers are queried at different moments. */
    static final long LINK_SLACK_MILLIS = 2_000;

    /** Empty if the shard has a primary, or if no failure detector could be queried, as without Sentinel or Cluster. */
    static Optional<FailoverForecast> of(ObservedFacts facts, ShardServers shard) {
        Server primary = shard.primary();
        if (shard.hasReachablePrimary() || facts.deployment().mode() == Deployment.Mode.STANDALONE) {
            return Optional.empty();
        }
        // A primary that replies with an error is running, so the network is not to blame.
        boolean isSilent = primary != null
                && (primary.node().cause().isOutOfReach() || primary.node().cause() == ProblemCause.SLOW_REPLY);
        return (facts.isCluster() ? ClusterForecast.of(facts, shard) : SentinelForecast.of(facts, shard))
                .filter(forecast -> isSilent || forecast.kind != Kind.UNDETECTED);
    }

    /**
     * Marks the findings that a failover will resolve. Their own fixes would mislead, and could interfere with it. A second primary is
     * normal only while a failover is under way.
     */
    static Stream<Finding> markConsequences(ObservedFacts facts, Stream<Finding> findings) {
        Map<String, Kind> kinds = new HashMap<>();
        for (ShardServers shard : facts.shards()) {
            if (SentinelForecast.isFinishing(facts, shard)) {
                kinds.put(shard.name(), Kind.EXPECTED);
            } else if (!shard.hasReachablePrimary() && !shard.shard().slots().isEmpty()) {
                kinds.put(
                        shard.name(),
                        of(facts, shard).map(FailoverForecast::kind).orElse(Kind.UNDETECTED));
            }
        }
        return findings.map(finding -> isConsequence(finding, kinds) && !isOlderThanOutage(facts, finding)
                ? finding.withFix(Message.of("doctor.failover.consequence")).awaitingFailover()
                : finding);
    }

    /** A replica that lost its link before the primary failed has stale data, which the operator must know. */
    private static boolean isOlderThanOutage(ObservedFacts facts, Finding finding) {
        return finding.code().equals("replica-behind")
                && facts.shards().stream()
                        .filter(shard -> !shard.hasReachablePrimary())
                        .anyMatch(shard -> shard.replicas().stream()
                                .filter(replica -> replica.where().name().equals(finding.where()))
                                .anyMatch(replica -> wasDisconnectedBeforeOutage(facts, shard, replica)));
    }

    private static boolean wasDisconnectedBeforeOutage(ObservedFacts facts, ShardServers shard, Server replica) {
        long linkDownMillis = 1_000 * replica.info().number("master_link_down_since_seconds", 0);
        long outageMillis =
                facts.isCluster() ? ClusterForecast.outageMillis(facts, shard) : SentinelForecast.outageMillis(facts);
        return replica.hasNeverSynced() || linkDownMillis - LINK_SLACK_MILLIS > outageMillis;
    }

    /** @param kinds the forecast for each shard that is in an outage */
    private static boolean isConsequence(Finding finding, Map<String, Kind> kinds) {
        Kind own = kinds.getOrDefault(finding.shard(), Kind.UNDETECTED);
        return switch (finding.code()) {
            case "replica-behind" -> own != Kind.UNDETECTED;
            case "wrong-role" -> own == Kind.EXPECTED;
            case "sentinel-doubts" -> kinds.values().stream().anyMatch(kind -> kind != Kind.UNDETECTED);
            // A lasting outage of one shard stops all the others, which the operator must know.
            case "cluster-down" -> kinds.containsValue(Kind.EXPECTED) && !kinds.containsValue(Kind.BLOCKED);
            case "sentinel-differs", "disputed-slots" -> kinds.containsValue(Kind.EXPECTED);
            default -> false;
        };
    }

    boolean needsOperator() {
        return kind == Kind.BLOCKED;
    }

    static FailoverForecast expected(Message what) {
        return new FailoverForecast(Kind.EXPECTED, Message.of("doctor.failover.wait", what));
    }

    static FailoverForecast promoted(Server replica) {
        return expected(Message.of("doctor.failover.promoted", replica.where()));
    }

    static FailoverForecast impossible(Message reason) {
        return new FailoverForecast(Kind.BLOCKED, Message.of("doctor.failover.impossible", reason));
    }

    static FailoverForecast overdue(long millis, Message detail) {
        return new FailoverForecast(
                Kind.BLOCKED,
                Message.join(Separator.PERIOD, Message.of("doctor.failover.overdue", millis / 1_000), detail));
    }

    /** Present if no replica can be promoted. */
    static Optional<FailoverForecast> withoutCandidate(ShardServers shard) {
        if (shard.reachableReplicas().isEmpty()) {
            return Optional.of(impossible(Message.of("doctor.failover.no-replica")));
        }
        return shard.promotableReplicas().isEmpty()
                ? Optional.of(impossible(Message.of("doctor.failover.not-promotable")))
                : Optional.empty();
    }

    /** The time until the promotion in whole seconds, given that until the failure is detected. */
    static long secondsUntilPromotion(long detectionMillis) {
        return Math.ceilDiv(Math.max(0, detectionMillis) + ELECTION_MILLIS, 1_000);
    }
}
