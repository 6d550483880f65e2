package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The node that the topology watcher currently accepts as a shard's primary, with the state that the next decision needs. Immutable.
 *
 * @param primary the node that was verified last; null before the first
 * @param demoted whether it has since become a replica, or its address leads to a replaced primary, so that the shard has no primary
 * @param replicationId the newest replication ID reported by a primary at this address; empty if it reports none
 * @param epoch the highest configuration epoch that was accepted; -1 before any
 * @param verifiedAtNanos when it last replied as a primary
 * @param detachedReplicationIds the replication IDs of nodes that were primaries at the same time as this one, as after a manual
 *     {@code REPLICAOF NO ONE}. They must not be mistaken for its successor
 */
public record AcceptedPrimary(
        @Nullable NodeAddress primary,
        boolean demoted,
        String replicationId,
        long epoch,
        long verifiedAtNanos,
        Set<String> detachedReplicationIds) {

    public static final AcceptedPrimary NONE = new AcceptedPrimary(null, false, "", -1, 0, Set.of());

    public AcceptedPrimary {
        detachedReplicationIds = Set.copyOf(detachedReplicationIds);
    }

    /** The node to send writes to, reachable or not; null if there is none. */
    public @Nullable NodeAddress writableAddress() {
        return demoted ? null : primary;
    }

    public AcceptedPrimary withAddress(NodeAddress address) {
        return new AcceptedPrimary(address, demoted, replicationId, epoch, verifiedAtNanos, detachedReplicationIds);
    }

    /** A copy for when a connection to the same address has reached the primary's successor. */
    public AcceptedPrimary withSuccessorHistory(String newReplicationId, long nowNanos) {
        return new AcceptedPrimary(primary, demoted, newReplicationId, epoch, nowNanos, Set.of());
    }

    /** A copy for when another deployment is followed, any of whose epochs then counts as newer. */
    public AcceptedPrimary withoutEpoch() {
        return new AcceptedPrimary(
                primary, demoted, replicationId, NONE.epoch, verifiedAtNanos, detachedReplicationIds);
    }

    public AcceptedPrimary asDemoted() {
        return demoted
                ? this
                : new AcceptedPrimary(primary, true, replicationId, epoch, verifiedAtNanos, detachedReplicationIds);
    }
}
