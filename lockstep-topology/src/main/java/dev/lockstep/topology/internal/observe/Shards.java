package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.internal.decide.DeploymentSelector;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.UnkeptReason;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Tracks all shards of a deployment for the {@code TopologyWatcher}: {@link SingleShard} for Sentinel and standalone, {@link ClusterShards}
 * for Redis Cluster. Confined to the watcher's thread; never blocks.
 */
sealed interface Shards permits SingleShard, ClusterShards {

    static Shards of(ProbeContext context) {
        return context.isCluster() ? new ClusterShards(context) : new SingleShard(context);
    }

    static DeploymentSelector newSelector(ProbeContext context, DeploymentSelector.Admission admission) {
        return new DeploymentSelector(
                context.purpose(),
                context.deployment().seeds(),
                context.connectTimeoutNanos(),
                admission,
                warnings(context));
    }

    /** Logs the warnings about addresses that lead to another deployment. */
    static Consumer<String> warnings(ProbeContext context) {
        return warning ->
                LoggerFactory.getLogger(DeploymentSelector.class).warn("{}: {}", context.deployment(), warning);
    }

    /** Sends the polls that are due, and decides on the primaries. Returns when to call again, in nanoseconds of the same clock. */
    long poll(long nowNanos);

    /** Polls a node at once, and all nodes of its shard if it is the primary. */
    void suspect(NodeAddress address, String reason, long nowNanos);

    /**
     * Called when a caller's new connection to the address has reached another server than the one that the watcher polls there.
     *
     * @param info that server's state; null if it reports no replication ID
     * @param addressMoved whether this has happened for so long that the address must have moved
     */
    void onConnectionMismatch(NodeAddress address, @Nullable ReplicationInfo info, boolean addressMoved, long nowNanos);

    /** The client guarantees that do not hold on this deployment, each with its reason. */
    Map<Promise, UnkeptReason> unkeptPromises();

    /** What is known now, in the order in which it is published. */
    List<Shard> shards();

    /** Whether enough is verified for a first topology. */
    boolean isVerified(long nowNanos);

    /** Why no primary is verified. */
    Diagnosis diagnosis();

    /** Why a primary that answers is not followed; usually empty. */
    String refusal();

    List<SentinelView> sentinels();

    /** The addresses at which sentinels or cluster nodes of another deployment answer. */
    List<NodeAddress> strayAddresses();

    /** How long a failover is expected to take; null if unknown. */
    @Nullable
    FailoverTiming failoverTiming();

    /** Whether the address leads to replicas, and no failover is about to change that. */
    default boolean expectsNoPrimary() {
        return false;
    }

    /** The primary, if sentinels behind a network partition may have replaced it; else null. */
    default @Nullable NodeAddress isolatedPrimary() {
        return null;
    }
}
