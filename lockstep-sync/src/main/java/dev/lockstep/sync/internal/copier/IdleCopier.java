package dev.lockstep.sync.internal.copier;

import dev.lockstep.sync.SyncProgress;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;

/** The copier of a member without slots, as there is one if members outnumber shards. */
public final class IdleCopier implements SourceCopier {

    @Override
    public List<SyncProgress.Lane> progress() {
        return List.of(new SyncProgress.Lane("no slots", SyncProgress.Phase.LIVE, 0, 0, 0, 0, 0, 0, 0, ""));
    }

    @Override
    public BooleanSupplier inStep(Duration bound) {
        return () -> true;
    }

    @Override
    public long setbacks() {
        return 0;
    }

    @Override
    public int numberOf(String shard) {
        return -1;
    }

    @Override
    public void throwFailure() {}

    @Override
    public void close() {}
}
