package dev.lockstep.watch.internal.monitor;

import dev.lockstep.doctor.Finding;
import dev.lockstep.doctor.Severity;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.Shard;
import dev.lockstep.watch.internal.io.Json;
import dev.lockstep.watch.internal.model.Issue;
import dev.lockstep.watch.internal.model.WatchState.NodeState;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What only time shows about replicas: one that lags, and one that has left a primary which nobody else remembers. */
public final class ReplicaRules {

    public static final String LAGGING = "replica-lagging";
    static final String DOWN = "replica-down";
    static final Duration MISSED_FOR = Duration.ofDays(1);

    /** An address may turn out to be another name of a server that is known already. */
    private static final long SETTLES_MILLIS = 2_000;

    /** A replica needs so long to find its primary again. */
    private static final long RECONNECTS_MILLIS = 3_000;

    /** When a replica was a member first and last. */
    record Known(String address, long from, long until) {

        Known {
            Json.required(address);
        }

        /** Whether it was a member long enough to be missed. */
        boolean settled() {
            return until - from >= SETTLES_MILLIS;
        }
    }

    private final long mostLag;
    private final Map<String, Known> known = new LinkedHashMap<>();
    private final Map<String, Finding> lagging = new LinkedHashMap<>();
    private List<Finding> gone;
    private long primaryAwayAt;

    ReplicaRules(Duration mostLag, List<Known> stored, List<Issue> before) {
        this.mostLag = mostLag.toMillis();
        stored.forEach(replica -> known.put(replica.address, replica));
        before.stream()
                .filter(issue -> issue.code().equals(LAGGING))
                .forEach(issue -> lagging.put(issue.where(), issue.finding()));
        gone = before.stream()
                .filter(issue -> issue.code().equals(DOWN))
                .map(Issue::finding)
                .toList();
    }

    /**
     * Takes a replica's lag. The finding ends only when the replica is known to be near again, and not when its lag is unknown.
     *
     * @param atMost an upper bound of its lag; null if none is known
     */
    void lag(String shard, NodeState replica, @Nullable Long atMost) {
        Long lag = replica.lagMillis();
        String address = replica.address();
        if (lag != null && lag >= mostLag) {
            lagging.put(
                    address,
                    new Finding(
                            LAGGING,
                            Severity.WARN,
                            address,
                            shard,
                            address,
                            String.format(
                                    Locale.ROOT,
                                    "replica %s is %,d s behind its primary, and lacks %,d bytes",
                                    address,
                                    lag / 1_000,
                                    replica.lagBytes()),
                            "It serves old data. If it takes over now, the writes of that time are lost",
                            "Check the network between the two, and the load of the replica. If the lag is normal there, raise --replica-lag"));
        } else if (replica.state().equals(NodeState.PRIMARY)
                || (atMost != null && atMost <= Math.max(mostLag / 2, 1_500))) {
            lagging.remove(address);
        }
    }

    /** Ends the findings about lag of servers that are members no more. */
    void keep(Set<String> members) {
        lagging.keySet().removeIf(address -> !members.contains(address) && !known.containsKey(address));
    }

    /**
     * Takes the members of a shard without sentinels or a cluster, while its primary answers. A replica that has left is missed until it
     * is back, until a new one has come, or for a day.
     *
     * @param isAlias whether an address is only another name of a member
     */
    void members(Shard shard, Predicate<String> isAlias, long now) {
        Set<String> members =
                shard.nodes().map(node -> node.address().toString()).collect(Collectors.toSet());
        known.values()
                .removeIf(replica -> now - replica.until > MISSED_FOR.toMillis()
                        || replica.address.equals(Objects.requireNonNull(shard.primary())
                                .address()
                                .toString())
                        || (!members.contains(replica.address)
                                && (!replica.settled() || isAlias.test(replica.address))));
        for (Node replica : shard.replicas()) {
            String address = replica.address().toString();
            Known before = known.get(address);
            if (before != null) {
                known.put(address, new Known(address, before.from, now));
            } else if (shard.hasInStep(replica)) {
                Set<String> present = shard.replicas().stream()
                        .filter(shard::hasInStep)
                        .map(node -> node.address().toString())
                        .collect(Collectors.toSet());
                known.keySet().stream()
                        .filter(other -> !present.contains(other))
                        .findFirst()
                        .ifPresent(known::remove);
                known.put(address, new Known(address, now, now));
            }
        }
        gone = known.values().stream()
                .filter(replica -> !members.contains(replica.address))
                .filter(replica -> Math.abs(now - primaryAwayAt) >= RECONNECTS_MILLIS
                        || gone.stream().anyMatch(finding -> finding.where().equals(replica.address)))
                .map(replica -> gone(shard, replica))
                .toList();
    }

    /** Notes that the primary is away or loads its data, and so lists no replica. */
    void awaitPrimary(long now) {
        primaryAwayAt = now;
    }

    private static Finding gone(Shard shard, Known replica) {
        return new Finding(
                DOWN,
                Severity.WARN,
                replica.address,
                shard.name(),
                replica.address,
                "replica " + replica.address + " is gone: its primary has not listed it since "
                        + Instant.ofEpochSecond(replica.until / 1_000),
                "It can neither serve nor take over",
                "Start it, or a new replica in its place. Else this finding stays for a day.\nIf you have removed it, start watch with --accept "
                        + RedisCli.quoted(DOWN + " at " + replica.address));
    }

    /** Behind one address a failover makes a primary of a hidden replica, and nobody says of which. */
    void forgetAll() {
        known.clear();
    }

    List<Finding> findings() {
        return Stream.concat(gone.stream(), lagging.values().stream()).toList();
    }

    List<Known> known() {
        return List.copyOf(known.values());
    }
}
