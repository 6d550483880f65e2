package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import org.jspecify.annotations.Nullable;

/** Decides whether a replica may take over: a pure function of its own INFO and its primary's. */
public final class ReplicaCheck {

    /** A replica that is more bytes behind would need longer to catch up than writes should wait. */
    public static final long FAR_BEHIND = 16L << 20;

    private ReplicaCheck() {}

    /** What speaks against a replica, in words that follow "it"; null if nothing does. */
    public static @Nullable String objection(
            NodeAddress primary, ReplicationInfo leads, NodeAddress replica, ReplicationInfo copy) {
        if (copy.role() != Role.REPLICA) {
            return "says that it is a primary";
        }
        if (copy.syncInProgress()) {
            return "is receiving a full copy; wait until it has it";
        }
        if (!copy.linkUp()) {
            return "has lost its link to its primary; wait until that is up again";
        }
        if (!isOf(primary, leads, replica, copy)) {
            return "follows " + copy.primary() + " instead of " + primary;
        }
        if (!copy.position().history().equals(leads.position().history())) {
            return "is in another history (" + copy.position().brief() + ") than its primary ("
                    + leads.position().brief() + "); wait until it is in sync";
        }
        long behind = leads.position().offset() - copy.position().offset();
        return behind > FAR_BEHIND
                ? "is " + (behind >> 20) + " MiB behind; wait until it has caught up to " + (FAR_BEHIND >> 20) + " MiB"
                : null;
    }

    /**
     * Whether the replica follows this primary. The replica may name it by a host name that this process does not know, so the primary's
     * list of attached replicas counts as well.
     */
    public static boolean isOf(NodeAddress primary, ReplicationInfo leads, NodeAddress replica, ReplicationInfo copy) {
        return copy.primary() == null || copy.primary().equals(primary) || ReplicationAddresses.lists(leads, replica);
    }
}
