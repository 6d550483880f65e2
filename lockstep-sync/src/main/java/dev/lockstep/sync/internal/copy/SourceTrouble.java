package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Shard;

/** Tells from the source's topology why a live copy may lack writes, although it has applied all that arrives. */
final class SourceTrouble {

    private SourceTrouble() {}

    static SyncProgress.Lane addedTo(SyncProgress.Lane lane, ServerAccess source) {
        Shard shard = source.shard(lane.shard());
        if (shard == null
                || shard.slots().isEmpty()
                || lane.phase() != SyncProgress.Phase.LIVE
                || !lane.trouble().isEmpty()) {
            return lane;
        }
        return new SyncProgress.Lane(
                lane.shard(),
                lane.phase(),
                lane.snapshotBytes(),
                lane.snapshotTotal(),
                lane.keys(),
                lane.applied(),
                lane.written(),
                lane.units(),
                lane.lagMillis(),
                of(shard, source.deployment()));
    }

    /** Empty if there is none. */
    private static String of(Shard shard, Deployment source) {
        Node primary = shard.primary();
        if (primary == null || !primary.reachable()) {
            return "the source has no primary that answers";
        }
        // Sentinels and a cluster demote a former primary. Without them, only the operator knows which server the
        // application uses.
        if (source.mode() != Deployment.Mode.STANDALONE) {
            return "";
        }
        return ShardNodes.formerPrimaries(shard, source.seeds())
                .filter(former -> hasWrittenOn(former, primary))
                .findFirst()
                .map(former ->
                        former.address() + " is still a primary, and has writes that this copy of " + primary.address()
                                + " lacks. If your application uses it, restart sync. If not, make it a replica")
                .orElse("");
    }

    private static boolean hasWrittenOn(Node former, Node successor) {
        ReplicationInfo old = former.info();
        ReplicationInfo promoted = successor.info();
        if (!former.reachable() || old == null || promoted == null) {
            return false;
        }
        Position written = old.position();
        return written.history().equals(promoted.parentHistory()) && written.offset() > promoted.parentCut();
    }
}
