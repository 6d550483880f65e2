package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.server.ServerAccess;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/** The progress of a copy key by key, for each shard of the source. The copy's thread writes it, and any thread may read it. */
final class KeywiseProgress {

    private final ServerAccess source;
    private final LongSupplier clock;
    private final CopyEvents events;
    private final Map<String, ShardProgress> byShard = new ConcurrentHashMap<>();
    private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

    KeywiseProgress(ServerAccess source, LongSupplier clock, CopyEvents events) {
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

    void phase(ShardRecord.Phase next) {
        // Otherwise the listener would hear of an empty source again after each failed attempt.
        if (next != ShardRecord.Phase.DIVERGED || next != phase) {
            all().forEach(shard -> shard.phase(next));
        }
        phase = next;
    }

    /** A round has found a change that the feeds did not report. From now on rounds follow each other. */
    void unreportedChange(DatabaseKey key) {
        events.keyByKey(
                "The source has changed the " + key
                        + " and did not tell of it. From now on rounds read all keys again and"
                        + " again, and the target lags by a round. Check notify-keyspace-events, and any proxy before the source");
    }
}
