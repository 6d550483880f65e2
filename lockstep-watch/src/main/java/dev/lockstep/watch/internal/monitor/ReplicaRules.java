package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Message.Separator;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the replica problems that need observation over time: replication lag, and a replica that has disappeared from a standalone
 * primary, where no sentinel or cluster remembers it.
 */
public final class ReplicaRules {

    public static final String LAGGING = "replica-lagging";
    static final String DOWN = "replica-down";
    static final Duration MISSING_RETENTION = Duration.ofDays(1);

    /** A replica seen for less time is not reported as missing, since its address may have been an alias of a known server. */
    private static final long MIN_MEMBERSHIP_MILLIS = 2_000;

    /** The time that replicas get to reconnect after their primary was unavailable. */
    private static final long RECONNECT_GRACE_MILLIS = 3_000;

    /** When a replica was first and last seen, in epoch milliseconds. Stored as JSON. */
    record KnownReplica(String address, long from, long until) {

        KnownReplica {
            Json.requireFields(address);
        }

        /** Whether it was a member long enough to be reported when it disappears. */
        boolean wasEstablished() {
            return until - from >= MIN_MEMBERSHIP_MILLIS;
        }
    }

    private final long maxLagMillis;
    private final Map<String, KnownReplica> knownReplicas = new LinkedHashMap<>();
    private final Map<String, Finding> lagging = new LinkedHashMap<>();
    private List<Finding> missingFindings;
    private long primaryUnavailableAtMillis;

    ReplicaRules(Duration maxLag, List<KnownReplica> stored, List<Issue> before) {
        this.maxLagMillis = maxLag.toMillis();
        stored.forEach(replica -> knownReplicas.put(replica.address, replica));
        before.stream()
                .filter(issue -> issue.code().equals(LAGGING))
                .forEach(issue -> lagging.put(issue.where(), issue.finding()));
        missingFindings = Issue.findingsWithCode(DOWN, before);
    }

    /**
     * Updates a replica's lag finding. It ends only when the lag is known to be small again, not when it is unknown.
     *
     * @param upperBoundMillis an upper bound of its lag; null if none is known
     */
    void updateLag(String shard, NodeState replica, @Nullable Long upperBoundMillis) {
        Long lagMillis = replica.lagMillis();
        String address = replica.address();
        if (lagMillis != null && lagMillis >= maxLagMillis) {
            long lagBytes = Objects.requireNonNullElse(replica.lagBytes(), 0L);
            Finding.Text text = new Finding.Text(
                    Message.verbatim(address),
                    Message.of("watch.replica-lagging.problem", address, lagMillis / 1_000, lagBytes),
                    Message.of("watch.replica-lagging.risk"),
                    Message.of("watch.replica-lagging.fix"));
            lagging.put(address, Finding.of(LAGGING, Severity.WARN, shard, address, text));
        } else if (replica.state().equals(NodeState.PRIMARY)
                || (upperBoundMillis != null && upperBoundMillis <= Math.max(maxLagMillis / 2, 1_500))) {
            lagging.remove(address);
        }
    }

    /** Ends the findings about lag of servers that are members no more. */
    void retainMembers(Set<String> members) {
        lagging.keySet().removeIf(address -> !members.contains(address) && !knownReplicas.containsKey(address));
    }

    /**
     * Updates the members of a standalone shard whose primary is reachable. A replica that has left is reported until it is back, until a
     * new one has joined, or for a day.
     *
     * @param isAlias whether an address is only another name of a member
     */
    void updateMembers(Shard shard, Predicate<String> isAlias, long nowMillis) {
        Set<String> members =
                shard.nodes().map(node -> node.address().toString()).collect(Collectors.toSet());
        // Forget a replica if its entry has expired, if it is the primary now, or if it has left and was only
        // short-lived or an alias.
        knownReplicas
                .values()
                .removeIf(replica -> nowMillis - replica.until > MISSING_RETENTION.toMillis()
                        || replica.address.equals(Objects.requireNonNull(shard.primary())
                                .address()
                                .toString())
                        || (!members.contains(replica.address)
                                && (!replica.wasEstablished() || isAlias.test(replica.address))));
        for (Node replica : shard.replicas()) {
            String address = replica.address().toString();
            KnownReplica before = knownReplicas.get(address);
            if (before != null) {
                knownReplicas.put(address, new KnownReplica(address, before.from, nowMillis));
            } else if (shard.hasInStep(replica)) {
                // A new in-sync replica counts as the replacement of one known replica that is not in sync.
                Set<String> inSync = shard.replicas().stream()
                        .filter(shard::hasInStep)
                        .map(node -> node.address().toString())
                        .collect(Collectors.toSet());
                knownReplicas.keySet().stream()
                        .filter(other -> !inSync.contains(other))
                        .findFirst()
                        .ifPresent(knownReplicas::remove);
                knownReplicas.put(address, new KnownReplica(address, nowMillis, nowMillis));
            }
        }
        // During the reconnect grace period, only replicas that were already reported count as missing.
        missingFindings = knownReplicas.values().stream()
                .filter(replica -> !members.contains(replica.address))
                .filter(replica -> Math.abs(nowMillis - primaryUnavailableAtMillis) >= RECONNECT_GRACE_MILLIS
                        || missingFindings.stream()
                                .anyMatch(finding -> finding.where().equals(replica.address)))
                .map(replica -> missingFinding(shard, replica))
                .toList();
    }

    /** Notes that the primary is away or loads its data, and so lists no replica. */
    void onPrimaryUnavailable(long nowMillis) {
        primaryUnavailableAtMillis = nowMillis;
    }

    private static Finding missingFinding(Shard shard, KnownReplica replica) {
        Finding.Text text = new Finding.Text(
                Message.verbatim(replica.address),
                Message.of(
                        "watch.replica-missing.problem", replica.address, Instant.ofEpochSecond(replica.until / 1_000)),
                Message.of("watch.replica-missing.risk"),
                Message.join(
                        Separator.LINE,
                        Message.of("watch.replica-missing.fix"),
                        Message.of("watch.replica-missing.accept", RedisCli.quoted(DOWN + " at " + replica.address))));
        return Finding.of(DOWN, Severity.WARN, shard.name(), replica.address, text);
    }

    /** Called after a failover behind a managed endpoint: one of the replicas is the primary now, but it is unknown which. */
    void forgetAll() {
        knownReplicas.clear();
    }

    List<Finding> findings() {
        return Stream.concat(missingFindings.stream(), lagging.values().stream())
                .toList();
    }

    List<KnownReplica> knownReplicas() {
        return List.copyOf(knownReplicas.values());
    }
}
