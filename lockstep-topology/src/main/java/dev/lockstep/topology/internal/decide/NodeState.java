package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import org.jspecify.annotations.Nullable;

/**
 * The latest polled state of one data node, as input for choosing its shard's primary. Times are from the watcher's monotonic clock.
 *
 * @param role its last reported role; null until it has replied
 * @param info its last INFO replication, with translated addresses; null until it has replied, or if it reports no replication ID
 * @param reachable whether its last poll was answered in time
 * @param polledAtNanos when the poll that returned {@code info} was sent
 * @param primarySinceNanos when it was first seen as a primary with its current replication ID; meaningless on a replica
 */
public record NodeState(
        NodeAddress address,
        @Nullable Role role,
        @Nullable ReplicationInfo info,
        boolean reachable,
        long polledAtNanos,
        long primarySinceNanos) {

    public boolean isReachablePrimary() {
        return reachable && hasPrimaryRole();
    }

    public boolean isReachableReplica() {
        return reachable && role == Role.REPLICA;
    }

    public boolean hasPrimaryRole() {
        return role == Role.PRIMARY;
    }

    /** The replication ID; null if unknown. */
    public @Nullable String replicationId() {
        return info == null ? null : info.position().replicationId();
    }
}
