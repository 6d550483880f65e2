package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.client.internal.runtime.ClientTimeout;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import java.util.List;

/**
 * Enforces {@code timeoutWithoutFailover}. A call's deadline allows for a failover, and this ends the call sooner once none can come.
 * Confined to the timer thread.
 */
public final class FailoverWaitLimit implements DeadlineSweeper.Limiter {

    private final RoutingTable routes;
    private final ClientTimeout timeout;
    private long possibleAtNanos;

    public FailoverWaitLimit(RoutingTable routes, ClientTimeout timeout) {
        this.routes = routes;
        this.timeout = timeout;
        this.possibleAtNanos = routes.environment.scheduler().nowNanos();
    }

    @Override
    public boolean enforce(List<Call> pending, long nowNanos) {
        long limitNanos = timeout.withoutFailoverNanos();
        if (pending.isEmpty()) {
            return false;
        }
        if (limitNanos < timeout.nanos() && isFailoverPossible()) {
            possibleAtNanos = nowNanos;
        }
        // Calls that have waited for a promotion get their whole timeout on the new primary.
        if (nowNanos - possibleAtNanos < limitNanos) {
            return false;
        }
        boolean ended = false;
        for (Call call : pending) {
            if (call.policy.timeout().dependsOnFailover()) {
                ended |= call.expireIfOlderThan(limitNanos, nowNanos);
            }
        }
        return ended;
    }

    /** Whether a replica can be promoted, or the client is about to use a new primary. */
    private boolean isFailoverPossible() {
        if (Readiness.isConnecting(routes)) {
            return true;
        }
        List<Shard> shards = routes.environment.topology().latestObserved().shards().stream()
                .filter(shard -> !routes.isCluster() || !shard.slots().isEmpty())
                .toList();
        return hasQuorum(shards)
                && shards.stream().anyMatch(FailoverWaitLimit::hasCandidate)
                && shards.stream().allMatch(shard -> hasPrimary(shard) || hasCandidate(shard));
    }

    private boolean hasQuorum(List<Shard> shards) {
        if (routes.isCluster()) {
            return 2 * shards.stream().filter(FailoverWaitLimit::hasPrimary).count() > shards.size();
        }
        // One is enough, since the client may reach fewer sentinels than they do of each other.
        return routes.environment.topology().sentinels().stream().anyMatch(SentinelView::reachable);
    }

    private static boolean hasPrimary(Shard shard) {
        Node primary = shard.primary();
        return primary != null && primary.reachable();
    }

    private static boolean hasCandidate(Shard shard) {
        return shard.replicas().stream().anyMatch(replica -> replica.reachable() && replica.promotable());
    }
}
