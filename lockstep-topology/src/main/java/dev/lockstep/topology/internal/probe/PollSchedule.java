package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.PollBudget;
import java.time.Duration;
import java.util.Collection;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Determines how often a {@code TopologyWatcher} polls the servers, and what it fetches. Tools, application clients and monitors each have
 * their own trade-off between noticing a failover early and loading the servers.
 *
 * <p>The watcher has one probe per server. A <em>full cycle</em> sends the polls that are due, chooses the primaries from the replies so
 * far, and publishes the topology.
 *
 * <p>No method blocks. Times are readings of the watcher's nanosecond clock. Confined to the watcher's thread, unless noted.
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
     * Runs or defers one full cycle.
     *
     * @param fullCycle runs the cycle. It takes the current time, and returns the time at which it should run again
     * @param hasEvents whether a reply or a request has arrived since the last cycle
     * @return the time at which to call this method again
     */
    long runCycle(LongUnaryOperator fullCycle, boolean hasEvents, long nowNanos);

    /**
     * Called by a probe whose next poll is due at {@code dueNanos}. A schedule either leaves that poll to a full cycle, or keeps
     * {@code poll} and runs it itself, which is cheaper.
     *
     * @param poll takes the current time, sends the poll if it is due, and returns the time at which the probe next needs a full cycle
     * @return {@code dueNanos} to request a full cycle at that time, or {@code Long.MAX_VALUE} if the schedule will run {@code poll}
     */
    default long schedulePoll(long dueNanos, LongUnaryOperator poll) {
        return dueNanos;
    }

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

    /**
     * The delay before a working connection is replaced with a new one, to find out whether DNS or a load balancer now routes its address
     * to another server.
     */
    default long redialDelayNanos(int attempts) {
        return PollBudget.backoffNanos(attempts, PollBudget.MAX_DIAL_DELAY_NANOS);
    }

    /** The delay between polls of a replica's offset, while writes wait for that replica and it does not advance. Thread-safe. */
    default long replicaQueryDelayNanos() {
        return 0;
    }

    /** Whether probes periodically read {@code connected_clients}, so that each client can poll less if there are many. */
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
     * @param changed whether the cluster's known nodes or slot owners have changed since the last call
     */
    void requestSlotMaps(Collection<NodeProbe> probes, boolean changed, long nowNanos);

    /** The listener for each poll result of a data node. If null, no poll fetches {@code rdb_changes_since_last_save}. */
    default @Nullable Consumer<NodeReport> reportListener() {
        return null;
    }

    /** Receives the primaries' key counts. If null, they are not fetched. */
    default @Nullable DataListener dataListener() {
        return null;
    }
}
