package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.Mark;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import org.jspecify.annotations.Nullable;

/** The shard that a {@link PrimaryLane} belongs to. */
public interface PrimaryLaneOwner extends CallRouter {
    /** Takes a report of the primary. See {@code ShardHistory.follow}. */
    void follow(@Nullable ReplicationInfo previous, ReplicationInfo info);

    /** Takes a new link before any call does. The mark covers everything that its server has executed. */
    void movedTo(NodeLink link, Mark afterwards);

    /** Sends the deletions that must come before the held calls; true if none is left. Runs under the lane's lock. */
    boolean repairOn(NodeLink link);

    /** Whether the node belongs to this shard. */
    boolean has(NodeAddress node);

    /** The link is silent or lost. Runs on its event loop, repeatedly while a silence lasts. */
    void primaryUnavailable(NodeLink link);
}
