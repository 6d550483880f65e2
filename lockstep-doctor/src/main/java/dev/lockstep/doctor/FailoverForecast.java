package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.ProblemCause;
import java.util.List;
import java.util.Optional;
import java.util.Set;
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
        /** The failure detectors still get replies from the primary. */
        UNDETECTED,
        /** The failover cannot happen, or is overdue. */
        BLOCKED
    }

    static final String WAIT_ID = "doctor.failover.wait";
    /** From the detection of a failure to the promotion, if the first election succeeds. */
    private static final long ELECTION_MILLIS = 2_000;
    /** Longer than Sentinel's election timeout. After a failed election the next one is minutes away. */
    static final long OVERDUE_MILLIS = 15_000;

    private static final Set<String> SHARD_CONSEQUENCES = Set.of("replica-behind", "wrong-role");
    private static final Set<String> DEPLOYMENT_CONSEQUENCES =
            Set.of("sentinel-doubts", "sentinel-differs", "cluster-down", "disputed-slots");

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

    static boolean isExpected(ObservedFacts facts, ShardServers shard) {
        return of(facts, shard)
                .filter(forecast -> forecast.kind == Kind.EXPECTED)
                .isPresent();
    }

    /** Marks the findings that an expected failover will resolve, and replaces their fixes, which could interfere with it. */
    static Stream<Finding> markConsequences(ObservedFacts facts, Stream<Finding> findings) {
        List<ShardServers> outages = facts.shards().stream()
                .filter(shard ->
                        !shard.hasReachablePrimary() && !shard.shard().slots().isEmpty())
                .toList();
        List<String> expected = outages.stream()
                .filter(shard -> isExpected(facts, shard))
                .map(ShardServers::name)
                .toList();
        if (expected.isEmpty()) {
            return findings;
        }
        return findings.map(finding -> (SHARD_CONSEQUENCES.contains(finding.code())
                                && expected.contains(finding.shard()))
                        || (DEPLOYMENT_CONSEQUENCES.contains(finding.code()) && expected.size() == outages.size())
                ? finding.withFix(Message.of("doctor.failover.consequence")).awaitingFailover()
                : finding);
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

    static FailoverForecast overdue(long millis) {
        return new FailoverForecast(Kind.BLOCKED, Message.of("doctor.failover.overdue", millis / 1_000));
    }

    /** Present if no replica can be promoted. */
    static Optional<FailoverForecast> withoutCandidate(ShardServers shard) {
        List<Server> reachable = shard.replicas().stream()
                .filter(replica -> replica.node().reachable())
                .toList();
        if (reachable.isEmpty()) {
            return Optional.of(new FailoverForecast(Kind.BLOCKED, Message.of("doctor.failover.no-replica")));
        }
        return reachable.stream().anyMatch(replica -> replica.node().promotable())
                ? Optional.empty()
                : Optional.of(impossible(Message.of("doctor.failover.not-promotable")));
    }

    /** The time until the promotion in whole seconds, given that until the failure is detected. */
    static long secondsUntilPromotion(long detectionMillis) {
        return (Math.max(0, detectionMillis) + ELECTION_MILLIS + 999) / 1_000;
    }
}
