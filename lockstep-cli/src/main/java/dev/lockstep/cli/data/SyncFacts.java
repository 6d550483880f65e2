package dev.lockstep.cli.data;

import com.fasterxml.jackson.annotation.JsonIgnore;
import dev.lockstep.sync.SyncProgress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A progress report of {@code sync}, as text and as JSON.
 *
 * @param elapsedMillis since this process started
 * @param inStep whether the full copy is done, and the target has reached the source's last known offset
 * @param shards the source shards that this process copies
 * @param member which of several cooperating processes this is, such as 0/3; null for a single process
 */
record SyncFacts(
        int schemaVersion,
        String from,
        String to,
        long elapsedMillis,
        boolean inStep,
        List<ShardFacts> shards,
        @Nullable String member) {

    static boolean isStreaming(SyncProgress.Phase phase) {
        return phase == SyncProgress.Phase.CATCH_UP || phase == SyncProgress.Phase.LIVE;
    }

    /**
     * One shard of the source.
     *
     * @param snapshotBytes how much of the snapshot has been copied
     * @param snapshotTotalBytes the size of the snapshot; null until the source reports it
     * @param keys how many keys of the snapshot have been copied
     * @param keysPerSecond the recent rate; null if there is none
     * @param bytesPerSecond the recent rate of the snapshot, later of the stream; null if there is none
     * @param secondsLeft until the snapshot has been copied; null if unknown
     * @param commands how many commands and transactions of the stream have been applied
     * @param lagBytes how much of the stream the target does not hold yet; null before the full copy is done
     * @param lagMillis how long the oldest of those bytes has waited here; null before the full copy is done
     * @param problem what blocks the copy, or keeps it from becoming live; null if nothing does
     * @param stalled whether the problem stops all progress
     * @param awaitsSnapshot whether it is connected, and waits for the source's snapshot
     */
    record ShardFacts(
            String shard,
            SyncProgress.Phase phase,
            long snapshotBytes,
            @Nullable Long snapshotTotalBytes,
            long keys,
            @Nullable Long keysPerSecond,
            @Nullable Long bytesPerSecond,
            @Nullable Long secondsLeft,
            long commands,
            @Nullable Long lagBytes,
            @Nullable Long lagMillis,
            @Nullable String problem,
            @JsonIgnore boolean stalled,
            @JsonIgnore boolean awaitsSnapshot) {

        static ShardFacts of(SyncProgress.Lane progress, @Nullable Long keysPerSecond, @Nullable Long bytesPerSecond) {
            boolean copying = progress.phase() == SyncProgress.Phase.FULL_COPY;
            boolean streaming = isStreaming(progress.phase());
            Long totalBytes = progress.snapshotTotal() < 0 ? null : (Long) progress.snapshotTotal();
            return new ShardFacts(
                    progress.shard(),
                    progress.phase(),
                    progress.snapshotBytes(),
                    totalBytes,
                    progress.keys(),
                    copying ? keysPerSecond : null,
                    bytesPerSecond,
                    copying && totalBytes != null && bytesPerSecond != null && bytesPerSecond > 0
                            ? (Long) ((totalBytes - progress.snapshotBytes() + bytesPerSecond - 1) / bytesPerSecond)
                            : null,
                    progress.units(),
                    streaming ? progress.lagBytes() : null,
                    streaming ? progress.lagMillis() : null,
                    progress.problem().isEmpty() ? null : progress.problem(),
                    progress.isHindered(),
                    progress.awaitsSnapshot());
        }
    }
}
