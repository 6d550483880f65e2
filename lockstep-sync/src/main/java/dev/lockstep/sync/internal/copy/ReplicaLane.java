package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.psync.ShardArrival;
import dev.lockstep.sync.internal.psync.ShardCopy;
import dev.lockstep.sync.internal.server.Shards;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The copy of one source shard by PSYNC. Thread-safe.
 *
 * @param current the shard as it is now; null if the source has it no more
 */
record ReplicaLane(
        int number,
        String shard,
        Supplier<@Nullable Shard> current,
        ShardArrival arrival,
        ShardCopy copy,
        ShardProgress tracker,
        Thread thread)
        implements Lane {

    @Override
    public boolean copies(String name) {
        return shard.equals(name);
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        return List.of(now());
    }

    private SyncProgress.Lane now() {
        // Right after a start no stream has arrived, so only the primary's offset shows the lag.
        Position written = Shards.position(current.get());
        boolean isOfOtherHistory = written != null && !written.history().equals(arrival.history());
        synchronized (tracker) {
            tracker.sourceIsAt(written == null || isOfOtherHistory ? 0 : written.offset());
            String missing = missing(arrival, tracker.phase());
            boolean isLeftBehind = isOfOtherHistory && tracker.phase() == SyncProgress.Phase.LIVE && missing.isEmpty();
            return tracker.now(isLeftBehind ? "the source has begun another history" : missing);
        }
    }

    /** Why the data for this phase does not arrive; empty if it does. */
    private static String missing(ShardArrival arrival, SyncProgress.Phase phase) {
        String trouble = arrival.trouble();
        return switch (phase) {
            case CONNECTING -> trouble;
            case FULL_COPY -> "";
            case CATCH_UP, LIVE ->
                arrival.isStreaming() ? "" : "no stream from the source" + (trouble.isEmpty() ? "" : ": " + trouble);
        };
    }

    @Override
    public long setbacks() {
        return tracker.setbacks();
    }

    @Override
    public @Nullable RuntimeException failure() {
        return tracker.failure();
    }

    @Override
    public void stop() {
        copy.stop();
    }

    @Override
    public void release() {
        arrival.close();
    }
}
