package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.Shard;
import java.util.Objects;

/**
 * Adds source-side problems to the progress of a shard after its full copy. A copy may miss writes although it has applied everything it
 * received: the primary may be unreachable, or the application may write to another one.
 */
final class SourceHealth {

    private SourceHealth() {}

    static SyncProgress.Lane annotate(SyncProgress.Lane progress, ServerAccess source, AbandonmentWatcher abandonment) {
        Shard shard = source.shard(progress.shard());
        boolean hasFullCopy =
                progress.phase() == SyncProgress.Phase.LIVE || progress.phase() == SyncProgress.Phase.CATCH_UP;
        if (shard == null || shard.slots().isEmpty() || !hasFullCopy || progress.isHindered()) {
            return progress;
        }
        Message problem = findProblem(shard, abandonment);
        if (problem.isEmpty()) {
            return progress;
        }
        return new SyncProgress.Lane(
                progress.shard(),
                progress.phase(),
                progress.snapshotBytes(),
                progress.snapshotTotal(),
                progress.keys(),
                progress.applied(),
                progress.written(),
                progress.units(),
                progress.lagMillis(),
                problem.toString(),
                /* isOnlyDelayed= */ false,
                problem,
                /* awaitsSnapshot= */ false);
    }

    /**
     * Describes why the shard's copy may miss writes; empty if there is no problem. The watcher reports that the application uses another
     * primary.
     */
    private static Message findProblem(Shard shard, AbandonmentWatcher abandonment) {
        Node primary = shard.primary();
        if (primary == null || !primary.reachable()) {
            return Message.of("sync.source.unreachable");
        }
        return Objects.requireNonNullElse(abandonment.problem(), Message.EMPTY);
    }
}
