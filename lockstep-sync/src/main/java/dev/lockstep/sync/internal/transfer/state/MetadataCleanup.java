package dev.lockstep.sync.internal.transfer.state;

import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.Reply;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.target.ReplicaWait;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Deletes the checkpoints, permits and leases of a copy that has ended, and whose records are gone already. */
public final class MetadataCleanup {

    private MetadataCleanup() {}

    /** Returns when the target's replicas have this and all earlier writes. */
    public static void run(
            TargetNodes primaries,
            TargetAccess targetAccess,
            TargetLease lease,
            CopyOptions options,
            LeaseKeeper leaseKeeper)
            throws RetryLaterException, InterruptedException {
        MetadataKeys keys = options.selection.metadataKeys();
        ReplicaWait replicaWait = ReplicaWait.create(primaries);
        ServerConnection metadataNode = primaries.recordsConnection();
        List<CompletableFuture<Reply>> replies = new ArrayList<>();
        for (int slot = 0; slot < (primaries.isSharded() ? KeySlot.COUNT : 1); slot++) {
            RespCommand unlink = RespCommand.of("UNLINK", keys.checkpointKey(slot), keys.waitMarkerKey(slot));
            replies.add(primaries.nodeOf(slot).connection().send(unlink));
        }
        for (CompletableFuture<Reply> reply : replies) {
            metadataNode.await(reply, RespCommand.of("UNLINK"));
        }
        targetAccess.fence().revokeAllPermits(primaries);
        leaseKeeper.stopRenewing(); // or the deleted lease would be reported as lost
        lease.registry().unregister(metadataNode);
        metadataNode.call("DEL", keys.leaseOwnerKey(), keys.leaseEpochKey());
        SlotAssignment assignment = options.assignment;
        if (assignment != null) {
            metadataNode.call(lease.membership().deleteLeasesCommand(assignment));
        }
        replicaWait.await();
    }
}
