package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.internal.PollBudget;
import java.time.Duration;
import java.util.Collection;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Determines how often a {@code TopologyWatcher} polls the servers, and what it fetches. The watcher works in cycles (poll, decide,
 * publish), with one probe per server. Confined to the watcher's thread, unless noted.
 */
public interface PollSchedule {

    /** For a tool that routes commands: every node of a Redis Cluster reports its slot map once a second. */
    PollSchedule ROUTING = new PollSchedule() {
        private static final long MAX_CYCLE_INTERVAL_NANOS =
                Duration.ofMillis(250).toNanos();
        private static final long SLOT_MAP_INTERVAL_NANOS =
                Duration.ofSeconds(1).toNanos();

        @Override
        public long runCycle(LongUnaryOperator fullCycle, boolean hasEvents, long nowNanos) {
            return Math.min(fullCycle.applyAsLong(nowNanos), nowNanos + MAX_CYCLE_INTERVAL_NANOS);
        }

        @Override
        public long schedulePoll(long dueNanos, LongUnaryOperator poll) {
            return dueNanos;
        }

        @Override
        public long nextPollNanos(long lastPollNanos, long intervalNanos) {
            return lastPollNanos + intervalNanos;
        }

        @Override
        public void requestSlotMaps(Collection<NodeProbe> probes, boolean changed, long nowNanos) {
            for (NodeProbe probe : probes) {
                if (nowNanos - probe.slotMapPolledAtNanos() >= SLOT_MAP_INTERVAL_NANOS) {
                    probe.requestSlotMap();
                }
            }
        }
    };

    /**
     * Runs or defers one cycle, and returns when the next is due.
     *
     * @param fullCycle polls, decides and publishes. It takes the current time, and returns when it is due again
     * @param hasEvents whether a reply or a request has arrived since the last cycle
     */
    long runCycle(LongUnaryOperator fullCycle, boolean hasEvents, long nowNanos);

    /**
     * Registers an idle probe's next poll. Returns when the probe needs a full cycle.
     *
     * @param poll sends that poll outside a full cycle, given the current time
     */
    long schedulePoll(long dueNanos, LongUnaryOperator poll);

    /** When the next poll is due. */
    long nextPollNanos(long lastPollNanos, long intervalNanos);

    /** The nanoseconds between two polls of a healthy data node. */
    default long healthyIntervalNanos(Deployment deployment) {
        return deployment.heartbeat().toNanos();
    }

    /** The nanoseconds between two polls of a sentinel while the primary answers. */
    default long sentinelIntervalNanos() {
        return Duration.ofSeconds(1).toNanos();
    }

    /**
     * The poll interval of a data node whose shard may be failing over.
     *
     * @param outageNanos for how long the primary has not replied
     * @param connectionCount the node's {@code connected_clients} before the outage
     */
    default long outageIntervalNanos(Deployment deployment, long outageNanos, int connectionCount) {
        return Math.min(
                healthyIntervalNanos(deployment),
                PollBudget.pollIntervalNanos(outageNanos, true, PollBudget.UNKNOWN_CONNECTION_COUNT));
    }

    /** The delay before the next connection attempt, after this many consecutive attempts. Thread-safe. */
    default long dialDelayNanos(int attempts, boolean failoverSuspected) {
        return PollBudget.backoffNanos(attempts, Duration.ofMillis(250).toNanos());
    }

    /** As {@link #dialDelayNanos}, for an address that is connected, but may have moved to another server. */
    default long redialDelayNanos(int attempts) {
        return PollBudget.backoffNanos(attempts, PollBudget.MAX_DIAL_DELAY_NANOS);
    }

    /** The delay between a caller's offset queries to a replica that does not advance. Thread-safe. */
    default long replicaQueryDelayNanos() {
        return 0;
    }

    /** Whether probes periodically read {@code connected_clients}. */
    default boolean countsConnections() {
        return false;
    }

    /** Receives a primary's {@code connected_clients}. */
    default void onPrimaryConnectionCount(int connectionCount) {}

    /** Whether the probes of a Redis Cluster read {@code cluster-node-timeout}. */
    default boolean readsNodeTimeout() {
        return false;
    }

    /**
     * Marks the nodes of a Redis Cluster whose next poll includes the slot map.
     *
     * @param changed whether the decision about slots and members has changed since the last call
     */
    void requestSlotMaps(Collection<NodeProbe> probes, boolean changed, long nowNanos);

    /** Receives each poll result of a data node. If null, no poll fetches {@link NodeReport#changes}. */
    default @Nullable Consumer<NodeReport> reportListener() {
        return null;
    }

    /** Receives the primaries' key counts. If null, they are not fetched. */
    default @Nullable DataListener dataListener() {
        return null;
    }
}
