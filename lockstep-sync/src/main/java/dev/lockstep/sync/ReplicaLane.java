package dev.lockstep.sync;

import dev.lockstep.sync.internal.shard.ShardArrival;
import dev.lockstep.sync.internal.shard.ShardCopy;
import dev.lockstep.topology.Node;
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
        Position written = written();
        boolean isOfOtherHistory = written != null && !written.history().equals(arrival.history());
        SyncProgress.Lane now = tracker.now(written == null || isOfOtherHistory ? 0 : written.offset());
        String missing = missing(arrival, now.phase());
        SyncProgress.Lane told = now.trouble().isEmpty() && !missing.isEmpty() ? now.troubled(missing) : now;
        return isOfOtherHistory
                        && now.phase() == SyncProgress.Phase.LIVE
                        && told.trouble().isEmpty()
                ? told.troubled("the source has begun another history")
                : told;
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

    private @Nullable Position written() {
        Shard now = current.get();
        Node primary = now == null ? null : now.primary();
        return primary == null ? null : primary.position();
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
