package dev.lockstep.topology;

import java.util.List;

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

    /** What is known now, in the order in which it is published. */
    List<Shard> shards();

    /** Whether enough is verified for a first topology. */
    boolean verified(long now);

    /** Why no primary is verified. */
    Diagnosis diagnosis();

    List<SentinelView> sentinels();
}
