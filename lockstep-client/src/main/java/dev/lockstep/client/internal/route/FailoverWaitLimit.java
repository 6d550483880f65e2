package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.client.internal.runtime.ClientTimeout;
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
        if (limitNanos < timeout.nanos() && Readiness.isFailoverPossible(routes)) {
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
}
