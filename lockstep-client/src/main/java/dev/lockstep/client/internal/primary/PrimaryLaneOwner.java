package dev.lockstep.client.internal.primary;

import dev.lockstep.client.internal.history.PositionMark;
import dev.lockstep.client.internal.link.CallRouter;
import dev.lockstep.client.internal.link.NodeLink;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ReplicationInfo;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** The callbacks from a {@link PrimaryLane}, which manages the link to a primary, to its shard. */
public interface PrimaryLaneOwner extends CallRouter {
    /**
     * Receives the primary's {@code INFO replication}. {@code previous} is the same process's preceding one; null after a change of
     * primary.
     */
    void onPrimaryInfo(@Nullable ReplicationInfo previous, ReplicationInfo info);

    /**
     * Called before any call uses a new link.
     *
     * @param currentMark a placeholder for the primary's current replication position, which its next INFO fills in
     */
    void onPrimaryConnected(NodeLink link, PositionMark currentMark);

    /** Completes when the shard's Pub/Sub connections have followed the new link, or after a short timeout. */
    CompletableFuture<?> whenResubscribed();

    /** Deletes the keys of writes lost in a failover, ahead of queued calls. Returns true once none is left. Runs under the lane's lock. */
    boolean sendRepairs(NodeLink link);

    /** Whether the node belongs to this shard. */
    boolean hasNode(NodeAddress node);

    /** Called on the link's event loop when it is lost, and repeatedly while it is unresponsive. */
    void onPrimaryUnavailable(NodeLink link);
}
