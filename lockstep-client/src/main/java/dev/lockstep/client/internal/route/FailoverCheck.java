package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** Decides whether waiting for a failover can succeed. Thread-safe. */
final class FailoverCheck {

    /** Sentinel closes a replica's connections when it promotes it, so the replica is unreachable until the client has reconnected. */
    private static final long RECONNECT_GRACE_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final RoutingTable routes;
    private volatile long graceEndNanos;

    FailoverCheck(RoutingTable routes) {
        this.routes = routes;
        this.graceEndNanos = routes.environment.scheduler().nowNanos();
    }

    /** Whether sentinels or the cluster can promote a replica, or the client is about to use a new primary. */
    boolean isPossible() {
        TopologySource topology = routes.environment.topology();
        List<Shard> shards = topology.latestObserved().shards().stream()
                .filter(shard -> !routes.isCluster() || !shard.slots().isEmpty())
                .toList();
        // One sentinel is enough, since the client may reach fewer of them than they do of each other.
        boolean canElect = routes.isCluster()
                ? 2 * shards.stream().filter(FailoverCheck::hasPrimary).count() > shards.size()
                : topology.sentinels().stream().anyMatch(SentinelView::reachable);
        if (!canElect || topology.isolatedPrimary() != null) {
            return false;
        }
        long nowNanos = routes.environment.scheduler().nowNanos();
        if (hasCandidates(shards, Node::reachable)) {
            graceEndNanos = nowNanos + RECONNECT_GRACE_NANOS;
            return true;
        }
        return nowNanos - graceEndNanos < 0
                && hasCandidates(shards, replica -> replica.cause() != ProblemCause.CONNECTION_REFUSED);
    }

    private boolean hasCandidates(List<Shard> shards, Predicate<Node> alive) {
        Predicate<Shard> hasCandidate = shard -> shard.replicas().stream().anyMatch(alive.and(Node::promotable));
        return shards.stream().allMatch(hasCandidate.or(FailoverCheck::hasPrimary))
                && (shards.stream().anyMatch(hasCandidate) || Readiness.isConnecting(routes));
    }

    private static boolean hasPrimary(Shard shard) {
        Node primary = shard.primary();
        return primary != null && primary.reachable();
    }
}
