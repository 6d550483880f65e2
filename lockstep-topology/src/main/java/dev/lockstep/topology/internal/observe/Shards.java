package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.FailoverTiming;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.internal.probe.ProbeContext;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * All shards of a deployment under observation. {@link OneShard} finds its shard by sentinels or seeds, {@link ClusterShards} by the maps
 * of a Redis Cluster. Belongs to the watcher's thread and never waits.
 */
sealed interface Shards permits OneShard, ClusterShards {

    static Shards of(ProbeContext context) {
        return context.cluster() ? new ClusterShards(context) : new OneShard(context);
    }

    /** Observes, then decides. Returns when to call again, in nanoseconds of the clock. */
    long duty(long now);

    /** Polls a node at once, and all nodes of its shard if it is the primary. */
    void suspect(NodeAddress address, String why, long now);

    /**
     * Somebody's new connection to the address has not found the server that the probe talks to.
     *
     * @param seen what it has found; null if that shows no history
     * @param lasting whether such connections have missed for so long that the address must have moved
     */
    void missed(NodeAddress address, @Nullable ReplicationInfo seen, boolean lasting, long now);

    /** See {@link Topology#unkeptPromises()}. */
    Map<Promise, String> unkept();

    /** What is known now, in the order in which it is published. */
    List<Shard> shards();

    /** Whether enough is verified for a first topology. */
    boolean verified(long now);

    /** Why no primary is verified. */
    Diagnosis diagnosis();

    List<SentinelView> sentinels();

    /** See {@code TopologyWatcher.failoverTiming()}. */
    @Nullable
    FailoverTiming failoverTiming();

    /** See {@code TopologyWatcher.isolatedPrimary()}. */
    default @Nullable NodeAddress isolatedPrimary() {
        return null;
    }
}
