package dev.lockstep.client.internal.runtime;

import dev.lockstep.client.OnUncovered;
import java.time.Duration;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The client's per-shard limits on memory and waiting, as set on {@code Lockstep.Builder}.
 *
 * @param maxHeldCalls how many calls may be queued while there is no primary
 * @param maxHeldBytes the total size of those calls
 * @param maxJournalBytes the size of the journal of writes that are not yet on all replicas
 * @param maxReplicaWait how long a read waits for a replica to catch up
 * @param onUncovered what happens to a call whose cluster slot has no owner
 * @param waitForFailover whether the timeout is raised to outlast a failover; null unless the user has chosen
 * @param timeoutWithoutFailover the timeout while no replica can be promoted; null unless it is set
 * @param maxWaitingThreads how many platform threads may wait for an unavailable shard
 * @param shareWaitingLimit whether that number is for all unavailable shards together
 */
public record Limits(
        int maxHeldCalls,
        long maxHeldBytes,
        long maxJournalBytes,
        Duration maxReplicaWait,
        OnUncovered onUncovered,
        @Nullable Boolean waitForFailover,
        @Nullable Duration timeoutWithoutFailover,
        IntSupplier maxWaitingThreads,
        boolean shareWaitingLimit) {

    public static final IntSupplier UNLIMITED = () -> Integer.MAX_VALUE;
}
