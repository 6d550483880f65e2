package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The progress of a copy key by key, for each shard of the source. The copy's thread writes it, and any thread may read it. */
final class KeywiseProgress {

    /* The lag is computed for each reader from the marks, which the feeds go on setting while the copy's thread waits for a server. */

    private final ServerAccess source;
    private final Marks marks;
    private final LongSupplier clock;
    private final CopyEvents events;
    private final Map<String, ShardProgress> byShard = new ConcurrentHashMap<>();
    private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

    /** From this time on the source may have changed keys that have no mark; null if each change gets one. */
    private volatile @Nullable Long unmarkedSince;

    private volatile ChangeDetection.@Nullable Kind detection;
    private volatile boolean seesAllChanges;

    KeywiseProgress(ServerAccess source, Marks marks, LongSupplier clock, CopyEvents events) {
        this.marks = marks;
        this.source = source;
        this.clock = clock;
        this.events = events;
    }

    ShardProgress of(String shard) {
        return byShard.computeIfAbsent(shard, name -> new ShardProgress(name, clock, events));
    }

    /** The progress of each shard that has slots now. */
    List<ShardProgress> all() {
        return source.shardsWithSlots().stream().map(shard -> of(shard.name())).toList();
    }

    /** The progress of each shard that has slots, at this moment. */
    List<SyncProgress.Lane> lanes() {
        Marks.Backlog backlog = marks.backlog();
        Long since = unmarkedSince;
        long lag = Math.max(backlog.nanos(), since == null ? 0 : clock.getAsLong() - since);
        return all().stream()
                .map(shard -> shard.keyByKey(
                        backlog.total() - backlog.waiting(), backlog.total(), TimeUnit.NANOSECONDS.toMillis(lag)))
                .toList();
    }

    /** @param roundBeganAt when the latest round that has ended began, if only rounds find changes; else null */
    void phase(ShardRecord.Phase next, @Nullable Long roundBeganAt) {
        if (next == ShardRecord.Phase.LIVE) {
            unmarkedSince = roundBeganAt;
        } else if (unmarkedSince == null) {
            unmarkedSince = phase == ShardRecord.Phase.LIVE ? (Long) clock.getAsLong() : roundBeganAt;
        }
        // Otherwise the listener would hear of an empty source again after each failed attempt.
        if (next != ShardRecord.Phase.DIVERGED || next != phase) {
            all().forEach(shard -> shard.phase(next));
        }
        if (next == ShardRecord.Phase.LIVE) {
            all().forEach(ShardProgress::advanced);
        }
        phase = next;
    }

    /** @param seesAll whether the copy gets in step without a round */
    void detects(ChangeDetection.Kind kind, boolean seesAll) {
        detection = kind;
        seesAllChanges = seesAll;
    }

    ChangeDetection.@Nullable Kind detection() {
        return detection;
    }

    boolean seesAllChanges() {
        return seesAllChanges;
    }

    void hotKey(String warning) {
        events.hotKey(warning);
    }

    /** A round has found a change that the feeds did not report. From now on rounds follow each other. */
    void unreportedChange(DatabaseKey key) {
        events.keyByKey(
                "The source has changed the " + key
                        + " and did not tell of it. From now on rounds read all keys again and"
                        + " again, and the target lags by a round. Check notify-keyspace-events, and any proxy before the source");
    }
}
