package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.call.Call;
import dev.lockstep.client.internal.call.DeadlineSweeper;
import dev.lockstep.client.internal.runtime.ClientTimeout;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyException.Kind;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Enforces {@code timeoutWithoutFailover}. A call's deadline allows for a failover, and this ends the call sooner once none can come.
 * Confined to the timer thread.
 */
public final class FailoverWaitLimit implements DeadlineSweeper.Limiter {

    /** Redis may start a little after the application. */
    private static final long START_GRACE_NANOS = TimeUnit.SECONDS.toNanos(15);

    private static final Set<Kind> MISCONFIGURED =
            Set.of(Kind.AUTHENTICATION, Kind.SENTINEL_AUTHENTICATION, Kind.UNKNOWN_NAME, Kind.WRONG_SERVER, Kind.TLS);

    private final RoutingTable routes;
    private final ClientTimeout timeout;
    private final long startedAtNanos;
    private long possibleAtNanos;

    public FailoverWaitLimit(RoutingTable routes, ClientTimeout timeout) {
        this.routes = routes;
        this.timeout = timeout;
        this.startedAtNanos = routes.environment.scheduler().nowNanos();
        this.possibleAtNanos = startedAtNanos;
    }

    @Override
    public boolean enforce(List<Call> pending, long nowNanos) {
        long limitNanos = timeout.withoutFailoverNanos();
        if (pending.isEmpty()) {
            return false;
        }
        if (cannotStart(nowNanos)) {
            pending.stream()
                    .filter(call -> call.policy.timeout().dependsOnFailover())
                    .forEach(call -> call.abortIfUnsent(
                            "to Redis", "no primary was found" + routes.environment.discoveryErrorSuffix()));
            return true;
        }
        if (limitNanos < timeout.nanos() && routes.failover.isPossible()) {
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

    /** Whether the client has never connected, and waiting will not change that. Lettuce then fails at once too. */
    private boolean cannotStart(long nowNanos) {
        TopologyException failure = routes.environment.topology().discoveryFailure();
        return failure != null
                && (MISCONFIGURED.contains(failure.kind())
                        || (failure.kind() == Kind.UNREACHABLE && nowNanos - startedAtNanos > START_GRACE_NANOS))
                && Readiness.isDown(routes);
    }
}
