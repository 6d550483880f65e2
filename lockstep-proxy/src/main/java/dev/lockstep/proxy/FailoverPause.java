package dev.lockstep.proxy;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/**
 * Decides when requests pause because sentinels are replacing one primary. After {@code SENTINEL FAILOVER} that primary still acknowledges
 * writes, which are then lost.
 */
final class FailoverPause {
    /** A failover can be stuck for minutes while the primary works. A sound one has its majority within about three seconds. */
    static final long MAX_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The epoch in which each sentinel last named this primary outside a failover. The failover that promoted it must not count. */
    private final Map<NodeAddress, Long> settledEpochs = new HashMap<>();

    /** Since when each sentinel reports a failover. One that is stuck must not hide another's. */
    private final Map<NodeAddress, Long> beganAtNanos = new HashMap<>();

    /** Returns whether requests pause now. */
    boolean update(List<SentinelView> sentinels, Predicate<NodeAddress> isPrimary, long nowNanos) {
        boolean paused = false;
        for (SentinelView sentinel : sentinels) {
            NodeAddress named = sentinel.primary();
            if (!sentinel.reachable() || named == null) {
                continue;
            }
            boolean inProgress = sentinel.flags().contains("failover_in_progress");
            Long settledEpoch = settledEpochs.get(sentinel.address());
            if (!inProgress && isPrimary.test(named)) {
                settledEpochs.put(sentinel.address(), sentinel.configEpoch());
                beganAtNanos.remove(sentinel.address());
            } else if (settledEpoch != null && (inProgress || sentinel.configEpoch() > settledEpoch)) {
                paused |= nowNanos - beganAtNanos.computeIfAbsent(sentinel.address(), _ -> nowNanos) < MAX_PAUSE_NANOS;
            }
        }
        return paused;
    }
}
