package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import org.jspecify.annotations.Nullable;

/**
 * What is known of one data node at the moment of a decision.
 *
 * @param role what it said last; null until it has answered once
 * @param info its last answer, in addresses that this process can reach; null until it has answered once, and if it shows no history
 * @param reachable whether its last probe was answered in time
 * @param askedAt when the question of {@code info} was sent, in nanoseconds of the watcher's clock
 * @param primarySince when it was first seen as a primary of its present history; meaningless on a replica
 */
public record NodeState(
        NodeAddress address,
        @Nullable Role role,
        @Nullable ReplicationInfo info,
        boolean reachable,
        long askedAt,
        long primarySince) {

    NodeState(NodeAddress address, @Nullable ReplicationInfo info, boolean reachable, long askedAt, long primarySince) {
        this(address, info == null ? null : info.role(), info, reachable, askedAt, primarySince);
    }

    /** Whether it answers, and says that it is a primary. */
    public boolean answersAsPrimary() {
        return reachable && saysPrimary();
    }

    /** Whether it answers, and says that it is a replica. */
    public boolean answersAsReplica() {
        return reachable && role == Role.REPLICA;
    }

    public boolean saysPrimary() {
        return role == Role.PRIMARY;
    }

    public @Nullable String history() {
        return info == null ? null : info.position().history();
    }
}
