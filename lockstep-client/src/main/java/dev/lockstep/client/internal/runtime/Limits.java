package dev.lockstep.client.internal.runtime;

import dev.lockstep.client.OnUncovered;
import java.time.Duration;

/**
 * The client's per-shard limits on memory and waiting, as set on {@code Lockstep.Builder}.
 *
 * @param maxHeldCalls how many calls may be queued while there is no primary
 * @param maxHeldBytes the total size of those calls
 * @param maxJournalBytes the size of the journal of writes that are not yet on all replicas
 * @param maxReplicaWait how long a read waits for a replica to catch up
 * @param onUncovered what happens to a call whose cluster slot has no owner
 * @param waitForFailover whether timeouts are raised to outlast a failover
 * @param maxWaitingThreads how many threads may wait for an unavailable shard
 * @param shareWaitingLimit whether that number is for all unavailable shards together
 */
public record Limits(
        int maxHeldCalls,
        long maxHeldBytes,
        long maxJournalBytes,
        Duration maxReplicaWait,
        OnUncovered onUncovered,
        boolean waitForFailover,
        int maxWaitingThreads,
        boolean shareWaitingLimit) {

    public static final int UNLIMITED = Integer.MAX_VALUE;
}
