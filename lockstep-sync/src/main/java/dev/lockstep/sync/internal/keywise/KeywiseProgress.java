package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.command.Selection;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The progress of a copy key by key, for each shard of the source. Thread-safe. */
final class KeywiseProgress {

    private static final Logger LOG = LoggerFactory.getLogger(KeywiseProgress.class);

    /* The lag is computed for each reader from the marks, which the feeds go on setting while the workers wait for a server. All
     * shards show the same phase and lag: those of the worker that is farthest behind. */

    private static final List<ShardRecord.Phase> BEHIND_FIRST =
            List.of(ShardRecord.Phase.DIVERGED, ShardRecord.Phase.COPY, ShardRecord.Phase.CATCH_UP);

    private final ServerAccess source;
    private final Selection selection;
    private final List<Part> parts;
    private final LongSupplier clock;
    private final CopyEvents events;
    private final Map<String, ShardProgress> byShard = new ConcurrentHashMap<>();
    private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

    KeywiseProgress(
            ServerAccess source, Selection selection, List<Share> shares, LongSupplier clock, CopyEvents events) {
        this.selection = selection;
        this.parts = shares.stream().map(share -> new Part(share.marks())).toList();
        this.source = source;
        this.clock = clock;
        this.events = events;
    }

    ShardProgress of(String shard) {
        return byShard.computeIfAbsent(shard, name -> new ShardProgress(name, clock, events));
    }

    /** The progress of each shard that has some of the copy's slots now. */
    List<ShardProgress> all() {
        return source.shardsWithSlots().stream()
                .filter(shard -> selection.share() == null
                        || SlotRange.toSet(shard.slots()).intersects(selection.slots()))
                .map(shard -> of(shard.name()))
                .toList();
    }

    /** The progress of {@link #all}, at this moment. */
    List<SyncProgress.Lane> lanes() {
        List<Marks.Backlog> backlogs = parts.stream().map(Part::backlog).toList();
        long total = backlogs.stream().mapToLong(Marks.Backlog::total).sum();
        long waiting = backlogs.stream().mapToLong(Marks.Backlog::waiting).sum();
        long lag = backlogs.stream().mapToLong(Marks.Backlog::nanos).max().orElse(0);
        return all().stream()
                .map(shard -> shard.keyByKey(total - waiting, total, TimeUnit.NANOSECONDS.toMillis(lag)))
                .toList();
    }

    Part of(Share share) {
        return parts.stream()
                .filter(part -> part.marks.equals(share.marks()))
                .findFirst()
                .orElseThrow();
    }

    /** The session has failed, and no worker runs. */
    synchronized void setback() {
        parts.forEach(part -> part.note(ShardRecord.Phase.DIVERGED, null));
        publish();
    }

    private void publish() {
        ShardRecord.Phase next = BEHIND_FIRST.stream()
                .filter(each -> parts.stream().anyMatch(part -> part.phase == each))
                .findFirst()
                .orElse(ShardRecord.Phase.LIVE);
        // Otherwise the listener would hear of an empty source again after each failed attempt.
        if (next != ShardRecord.Phase.DIVERGED || next != phase) {
            for (ShardProgress shard : all()) {
                shard.phase(next);
                if (next == ShardRecord.Phase.LIVE) {
                    shard.advanced();
                }
            }
        }
        phase = next;
    }

    /** The progress of one worker. */
    final class Part {
        private final Marks marks;
        private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

        /** From this time on the source may have changed keys that have no mark; null if each change gets one. */
        private volatile @Nullable Long unmarkedSince;

        private volatile ChangeDetection.@Nullable Kind detection;
        private volatile boolean seesAllChanges;

        private Part(Marks marks) {
            this.marks = marks;
        }

        /** @param roundBeganAt when the latest round that has ended began, if only rounds find changes; else null */
        void phase(ShardRecord.Phase next, @Nullable Long roundBeganAt) {
            synchronized (KeywiseProgress.this) {
                boolean changes = next != phase;
                note(next, roundBeganAt);
                // A shard that gets slots needs the phase too, and one worker is enough to see to that.
                if (changes || equals(parts.get(0))) {
                    publish();
                }
            }
        }

        private void note(ShardRecord.Phase next, @Nullable Long roundBeganAt) {
            if (next == ShardRecord.Phase.LIVE) {
                unmarkedSince = roundBeganAt;
            } else if (unmarkedSince == null) {
                unmarkedSince = phase == ShardRecord.Phase.LIVE ? (Long) clock.getAsLong() : roundBeganAt;
            }
            phase = next;
        }

        /** @param seesAll whether the worker gets in step without a round */
        void detects(ChangeDetection.Kind kind, boolean seesAll) {
            if (kind != detection) {
                LOG.debug("Worker {} detects changed keys by {}", parts.indexOf(this), kind);
            }
            detection = kind;
            seesAllChanges = seesAll;
        }

        private Marks.Backlog backlog() {
            Marks.Backlog marked = marks.backlog();
            Long since = unmarkedSince;
            return new Marks.Backlog(
                    marked.total(),
                    marked.waiting(),
                    Math.max(marked.nanos(), since == null ? 0 : clock.getAsLong() - since));
        }
    }

    /** NONE if any worker relies on rounds. */
    ChangeDetection.@Nullable Kind detection() {
        return parts.stream().anyMatch(part -> part.detection == ChangeDetection.Kind.NONE)
                ? ChangeDetection.Kind.NONE
                : parts.get(0).detection;
    }

    boolean seesAllChanges() {
        return parts.stream().allMatch(part -> part.seesAllChanges);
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
