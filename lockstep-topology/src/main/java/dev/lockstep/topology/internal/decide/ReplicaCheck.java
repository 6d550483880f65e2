package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import org.jspecify.annotations.Nullable;

/** Decides whether a replica may take over: a pure function of its own INFO and its primary's. */
public final class ReplicaCheck {

    /** A replica that is more bytes behind would need longer to catch up than writes should wait. */
    public static final long MAX_LAG_BYTES = 16L << 20;

    private ReplicaCheck() {}

    /** Why the replica must not be promoted, as a phrase that follows its address in a message; null if it may be. */
    public static @Nullable String objection(
            NodeAddress primary, ReplicationInfo primaryInfo, NodeAddress replica, ReplicationInfo replicaInfo) {
        if (replicaInfo.role() != Role.REPLICA) {
            return "reports that it is a primary";
        }
        if (replicaInfo.syncInProgress()) {
            return "is performing a full resync; wait for it to finish";
        }
        if (!replicaInfo.linkUp()) {
            return "has lost the link to its primary; wait for it to reconnect";
        }
        if (!isReplicaOf(primary, primaryInfo, replica, replicaInfo)) {
            return "replicates from " + replicaInfo.primary() + " instead of " + primary;
        }
        if (!replicaInfo
                .position()
                .replicationId()
                .equals(primaryInfo.position().replicationId())) {
            return "has a different replication ID (" + replicaInfo.position().replicationId() + ") than its primary ("
                    + primaryInfo.position().replicationId() + "); wait until it is in sync";
        }
        long lagBytes = primaryInfo.position().offset() - replicaInfo.position().offset();
        return lagBytes > MAX_LAG_BYTES
                ? "has a replication lag of " + (lagBytes >> 20) + " MiB; wait until the lag is at most "
                        + (MAX_LAG_BYTES >> 20) + " MiB"
                : null;
    }

    /**
     * Whether the replica follows this primary. The replica may name it by a host name that this process does not know, so the primary's
     * list of attached replicas counts as well.
     */
    public static boolean isReplicaOf(
            NodeAddress primary, ReplicationInfo primaryInfo, NodeAddress replica, ReplicationInfo replicaInfo) {
        return replicaInfo.primary() == null
                || replicaInfo.primary().equals(primary)
                || ReplicationAddresses.hasOnlineReplica(primaryInfo, replica);
    }
}
