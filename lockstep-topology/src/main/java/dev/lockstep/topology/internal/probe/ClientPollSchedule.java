package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.PollBudget;
import java.time.Duration;
import java.util.Collection;
import java.util.function.BooleanSupplier;
import java.util.function.LongUnaryOperator;

/**
 * The topology polling schedule of an application's client, of which there may be hundreds. It polls healthy nodes once a second, and less
 * often while the client is idle. In an outage it stays within its share of the {@link PollBudget}.
 *
 * <p>All polls are aligned to multiples of their interval since the client's start, so its threads wake rarely, and different clients poll
 * at different times.
 */
public final class ClientPollSchedule implements PollSchedule {

    private static final long DEFAULT_INTERVAL_NANOS = Duration.ofSeconds(1).toNanos();

    /** For sentinels, which publish changes as events, and for replicas' slot maps, since INFO also shows a change of role. */
    private static final long SLOW_INTERVAL_NANOS = Duration.ofSeconds(5).toNanos();

    /** For an idle client. It still notices a lost connection at once, and its next call notices an unresponsive server. */
    private static final long IDLE_INTERVAL_NANOS = Duration.ofSeconds(10).toNanos();

    /** How long replies are collected after the polls. A cycle visits every node, so one cycle should handle them all. */
    private static final long LINGER_NANOS = Duration.ofMillis(5).toNanos();

    /** Whether the user has set the heartbeat, which then overrides the slower intervals. */
    private final boolean hasHeartbeat;

    private final long heartbeatNanos;
    private final BooleanSupplier hasWaitingCalls;
    private final BooleanSupplier inUse;
    private final long startedAtNanos;
    /** The latest {@code connected_clients} of any primary, from which the number of clients is estimated. */
    private volatile int primaryConnectionCount = PollBudget.UNKNOWN_CONNECTION_COUNT;

    public ClientPollSchedule(
            Deployment deployment,
            boolean hasHeartbeat,
            BooleanSupplier hasWaitingCalls,
            BooleanSupplier inUse,
            long nowNanos) {
        this.heartbeatNanos = hasHeartbeat ? deployment.heartbeat().toNanos() : DEFAULT_INTERVAL_NANOS;
        this.hasHeartbeat = hasHeartbeat;
        this.hasWaitingCalls = hasWaitingCalls;
        this.inUse = hasHeartbeat ? () -> true : inUse;
        this.startedAtNanos = nowNanos;
    }

    /** Defers the cycle while replies are still being collected. */
    @Override
    public long runCycle(LongUnaryOperator fullCycle, boolean hasEvents, long nowNanos) {
        // The most recent aligned poll time plus the linger. Cycles are not deferred in the first second, during
        // startup.
        long lingerEndNanos = nextPollNanos(nowNanos, DEFAULT_INTERVAL_NANOS) - DEFAULT_INTERVAL_NANOS + LINGER_NANOS;
        if (hasEvents && nowNanos - lingerEndNanos < 0 && nowNanos - startedAtNanos > DEFAULT_INTERVAL_NANOS) {
            return lingerEndNanos;
        }
        return Math.min(
                fullCycle.applyAsLong(nowNanos),
                nextPollNanos(nowNanos, intervalUnlessIdleNanos(DEFAULT_INTERVAL_NANOS)));
    }

    @Override
    public long nextPollNanos(long lastPollNanos, long intervalNanos) {
        return lastPollNanos - Math.floorMod(lastPollNanos - startedAtNanos, intervalNanos) + intervalNanos;
    }

    @Override
    public long healthyIntervalNanos(Deployment deployment) {
        return intervalUnlessIdleNanos(heartbeatNanos);
    }

    @Override
    public long sentinelIntervalNanos() {
        return intervalUnlessIdleNanos(SLOW_INTERVAL_NANOS);
    }

    private long intervalUnlessIdleNanos(long intervalNanos) {
        return inUse.getAsBoolean() ? intervalNanos : IDLE_INTERVAL_NANOS;
    }

    @Override
    public long outageIntervalNanos(Deployment deployment, long outageNanos, int connectionCount) {
        long budgetedNanos = PollBudget.pollIntervalNanos(outageNanos, hasWaitingCalls.getAsBoolean(), connectionCount);
        return hasHeartbeat ? Math.min(heartbeatNanos, budgetedNanos) : budgetedNanos;
    }

    @Override
    public long dialDelayNanos(int attempts, boolean failoverSuspected) {
        return PollBudget.dialDelayNanos(
                attempts, failoverSuspected && hasWaitingCalls.getAsBoolean(), primaryConnectionCount);
    }

    @Override
    public long redialDelayNanos(int attempts) {
        return dialDelayNanos(attempts, true);
    }

    @Override
    public long replicaQueryDelayNanos() {
        return PollBudget.replicaQueryDelayNanos(primaryConnectionCount);
    }

    @Override
    public boolean countsConnections() {
        return true;
    }

    @Override
    public boolean readsNodeTimeout() {
        return true;
    }

    @Override
    public void onPrimaryConnectionCount(int count) {
        primaryConnectionCount = count;
    }

    @Override
    public void requestSlotMaps(Collection<NodeProbe> probes, boolean changed, long nowNanos) {
        for (NodeProbe probe : probes) {
            long intervalNanos = intervalUnlessIdleNanos(
                    probe.state().isReachableReplica() ? SLOW_INTERVAL_NANOS : DEFAULT_INTERVAL_NANOS);
            if (nowNanos - nextPollNanos(probe.slotMapPolledAtNanos(), intervalNanos) >= 0) {
                probe.requestSlotMap();
            }
        }
    }
}
