package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.command.KeySelection;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.sink.ShardRecord;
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

/**
 * Aggregates the progress of the workers of a key-by-key copy, and reports it per source shard. Workers find changes through notification
 * feeds or through rounds (full scans). Thread-safe.
 */
final class KeywiseProgress {

    private static final Logger LOG = LoggerFactory.getLogger(KeywiseProgress.class);

    /* The lag is computed on each read from the dirty-key queues, which the feeds keep filling while the workers wait for a server. All
     * shards show the same phase and lag: those of the slowest worker. */

    private static final List<ShardRecord.Phase> PHASES_LEAST_ADVANCED_FIRST =
            List.of(ShardRecord.Phase.DIVERGED, ShardRecord.Phase.COPY, ShardRecord.Phase.CATCH_UP);

    private final ServerAccess source;
    private final KeySelection selection;
    private final List<WorkerProgress> workers;
    private final LongSupplier nanoClock;
    private final CopyEvents events;
    private final Map<String, ShardProgress> byShard = new ConcurrentHashMap<>();
    private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

    KeywiseProgress(
            ServerAccess source,
            KeySelection selection,
            List<WorkerPartition> partitions,
            LongSupplier nanoClock,
            CopyEvents events) {
        this.selection = selection;
        this.workers = partitions.stream()
                .map(partition -> new WorkerProgress(partition.dirtyKeys()))
                .toList();
        this.source = source;
        this.nanoClock = nanoClock;
        this.events = events;
    }

    ShardProgress forShard(String shard) {
        return byShard.computeIfAbsent(shard, name -> new ShardProgress(name, nanoClock, events));
    }

    /** The progress of each shard that has some of the copy's slots now. */
    List<ShardProgress> currentShards() {
        return source.shardsWithSlots().stream()
                .filter(shard -> selection.assignedSlots() == null
                        || SlotRange.toSet(shard.slots()).intersects(selection.slots()))
                .map(shard -> forShard(shard.name()))
                .toList();
    }

    /** The progress of {@link #currentShards}, at this moment. */
    List<SyncProgress.Lane> lanes() {
        List<DirtyKeyQueue.Backlog> backlogs =
                workers.stream().map(WorkerProgress::backlog).toList();
        long totalBytes =
                backlogs.stream().mapToLong(DirtyKeyQueue.Backlog::totalBytes).sum();
        long pendingBytes =
                backlogs.stream().mapToLong(DirtyKeyQueue.Backlog::pendingBytes).sum();
        long lagNanos = backlogs.stream()
                .mapToLong(DirtyKeyQueue.Backlog::lagNanos)
                .max()
                .orElse(0);
        return currentShards().stream()
                .map(shard -> shard.toKeywiseLane(
                        totalBytes - pendingBytes, totalBytes, TimeUnit.NANOSECONDS.toMillis(lagNanos)))
                .toList();
    }

    WorkerProgress forWorker(WorkerPartition partition) {
        return workers.stream()
                .filter(worker -> worker.dirtyKeys.equals(partition.dirtyKeys()))
                .findFirst()
                .orElseThrow();
    }

    /** The session has failed, and no worker runs. */
    synchronized void onSessionFailed() {
        workers.forEach(worker -> worker.updatePhase(ShardRecord.Phase.DIVERGED, null));
        publish();
    }

    private void publish() {
        ShardRecord.Phase next = PHASES_LEAST_ADVANCED_FIRST.stream()
                .filter(candidate -> workers.stream().anyMatch(worker -> worker.phase == candidate))
                .findFirst()
                .orElse(ShardRecord.Phase.LIVE);
        // Otherwise the listener would hear of an empty source again after each failed attempt.
        if (next != ShardRecord.Phase.DIVERGED || next != phase) {
            for (ShardProgress shard : currentShards()) {
                shard.setPhase(next);
                if (next == ShardRecord.Phase.LIVE) {
                    shard.clearReportedProblem();
                }
            }
        }
        phase = next;
    }

    /** The progress of one worker. */
    final class WorkerProgress {
        private final DirtyKeyQueue dirtyKeys;
        private ShardRecord.Phase phase = ShardRecord.Phase.DIVERGED;

        /** Since when the source may have changed keys that are not queued; null if every change is queued. */
        private volatile @Nullable Long untrackedSinceNanos;

        private volatile ChangeDetection.@Nullable Kind detection;
        private volatile boolean seesAllChanges;

        private WorkerProgress(DirtyKeyQueue dirtyKeys) {
            this.dirtyKeys = dirtyKeys;
        }

        /** @param roundStartNanos the start of the last finished round, if only rounds find changes; otherwise null */
        void setPhase(ShardRecord.Phase next, @Nullable Long roundStartNanos) {
            synchronized (KeywiseProgress.this) {
                boolean changes = next != phase;
                updatePhase(next, roundStartNanos);
                // A shard that gets slots needs the phase too, and one worker is enough to see to that.
                if (changes || equals(workers.get(0))) {
                    publish();
                }
            }
        }

        private void updatePhase(ShardRecord.Phase next, @Nullable Long roundStartNanos) {
            if (next == ShardRecord.Phase.LIVE) {
                untrackedSinceNanos = roundStartNanos;
            } else if (untrackedSinceNanos == null) {
                untrackedSinceNanos = phase == ShardRecord.Phase.LIVE ? (Long) nanoClock.getAsLong() : roundStartNanos;
            }
            phase = next;
        }

        /** @param seesAll whether the worker can catch up without a round */
        void setDetection(ChangeDetection.Kind kind, boolean seesAll) {
            if (kind != detection) {
                LOG.debug("Worker {} detects changed keys by {}", workers.indexOf(this), kind);
            }
            detection = kind;
            seesAllChanges = seesAll;
        }

        private DirtyKeyQueue.Backlog backlog() {
            DirtyKeyQueue.Backlog queued = dirtyKeys.backlog();
            Long sinceNanos = untrackedSinceNanos;
            return new DirtyKeyQueue.Backlog(
                    queued.totalBytes(),
                    queued.pendingBytes(),
                    Math.max(queued.lagNanos(), sinceNanos == null ? 0 : nanoClock.getAsLong() - sinceNanos));
        }
    }

    /** NONE if any worker relies on rounds. */
    ChangeDetection.@Nullable Kind detection() {
        return workers.stream().anyMatch(worker -> worker.detection == ChangeDetection.Kind.NONE)
                ? ChangeDetection.Kind.NONE
                : workers.get(0).detection;
    }

    boolean seesAllChanges() {
        return workers.stream().allMatch(worker -> worker.seesAllChanges);
    }

    void warnHotKey(String warning) {
        events.warnHotKey(warning);
    }

    /** A round has found a change that the feeds did not report. From now on rounds follow each other. */
    void warnUnreportedChange(DatabaseKey key) {
        events.warnKeyByKey(
                "The source has changed the " + key
                        + " and did not tell of it. From now on rounds read all keys again and"
                        + " again, and the target lags by a round. Check notify-keyspace-events, and any proxy before the source");
    }
}
