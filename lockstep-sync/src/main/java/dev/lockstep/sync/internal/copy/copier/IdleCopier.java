package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.topology.Message;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/** A no-op copier for a process that was assigned no slots. That happens if more processes share a copy than the source has shards. */
public final class IdleCopier implements SourceCopier {

    @Override
    public List<SyncProgress.Lane> progress() {
        // A placeholder, so that the process counts as live.
        return List.of(new SyncProgress.Lane(
                "no slots", SyncProgress.Phase.LIVE, 0, 0, 0, 0, 0, 0, 0, "", false, Message.EMPTY, false));
    }

    @Override
    public BooleanSupplier inSyncCondition(Duration timeout) {
        return () -> true;
    }

    @Override
    public long transientFailureCount() {
        return 0;
    }

    @Override
    public int shardNumberOf(String shard) {
        // This process copies no shard.
        return -1;
    }

    @Override
    public void throwIfFailed() {}

    @Override
    public void close() {}
}
