package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.SyncProgress;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/** Formats a one-line status of a copy, for a user whose cut-over is waiting for it to catch up. */
public final class CutOverProgress {

    private CutOverProgress() {}

    /** Names the shard that is furthest behind. */
    public static String describe(List<SyncProgress.Lane> shards) {
        return shards.stream()
                .min(Comparator.comparing(
                                (SyncProgress.Lane shard) -> shard.problem().isEmpty())
                        .thenComparing(SyncProgress.Lane::phase)
                        .thenComparing(SyncProgress.Lane::lagMillis, Comparator.reverseOrder()))
                .map(shard -> "shard " + shard.shard() + " " + describeState(shard)
                        + (shard.problem().isEmpty() ? "" : ". Current problem: " + shard.problem()))
                .orElse("sync is connecting");
    }

    private static String describeState(SyncProgress.Lane shard) {
        return switch (shard.phase()) {
            case CONNECTING -> shard.awaitsSnapshot() ? "is waiting for its snapshot" : "is connecting";
            case FULL_COPY -> String.format(Locale.ROOT, "is in the full copy phase (keys copied: %,d)", shard.keys());
            case CATCH_UP, LIVE -> String.format(Locale.ROOT, "lags by %.1f s", shard.lagMillis() / 1000.0);
        };
    }
}
