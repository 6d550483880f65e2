package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.util.Objects;

/** Tells why a live copy may lack writes, although it has applied all that arrives. */
final class SourceTrouble {

    private SourceTrouble() {}

    static SyncProgress.Lane addedTo(SyncProgress.Lane lane, ServerAccess source, AbandonmentWatcher abandonment) {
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
                of(shard, abandonment));
    }

    /** Empty if there is none. */
    private static String of(Shard shard, AbandonmentWatcher abandonment) {
        Node primary = shard.primary();
        if (primary == null || !primary.reachable()) {
            return "the source has no primary that answers";
        }
        return Objects.requireNonNullElse(abandonment.problem(), "");
    }
}
