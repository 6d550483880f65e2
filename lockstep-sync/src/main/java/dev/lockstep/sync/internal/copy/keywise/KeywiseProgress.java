package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.command.KeySelection;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.topology.SlotRange;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Aggregates the progress of the workers of a key-by-key copy, and reports it per source shard. Thread-safe. */
final class KeywiseProgress {

    private static final Logger LOG = LoggerFactory.getLogger(KeywiseProgress.class);

    /* All shards show the phase and lag of the slowest worker. The lag is the age of its oldest dirty key. It is computed when it is
     * asked for, so it grows even while a worker waits for a server. If changes may be missing from the queue, the lag counts from the
     * time at which that began.
     *
     * Here the phases mean: DIVERGED, not started yet or failed; COPY, in the initial round; CATCH_UP, in a later round that makes up
     * for a gap; LIVE, caught up. */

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

    /** Returns the current progress in the API's form, with one {@code Lane} for each of {@link #currentShards}. */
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
        // In place of replication offsets, this kind of copy reports the total length of the changed keys' names: of
        // those that it has copied, and of all.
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

    /** Called when the copy has failed and all workers have stopped, before it reconnects. */
    synchronized void onSessionFailed() {
        workers.forEach(worker -> worker.updatePhase(ShardRecord.Phase.DIVERGED, null));
        publish();
    }

    private void publish() {
        ShardRecord.Phase next = PHASES_LEAST_ADVANCED_FIRST.stream()
                .filter(candidate -> workers.stream().anyMatch(worker -> worker.phase == candidate))
                .findFirst()
                .orElse(ShardRecord.Phase.LIVE);
        // Each publication of DIVERGED lets the listener be told of an empty source again, so repeated failures publish
        // it only once.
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

        /** @param roundStartNanos if only rounds find changes, the start of the last finished round; null if the feeds are trusted */
        void setPhase(ShardRecord.Phase next, @Nullable Long roundStartNanos) {
            synchronized (KeywiseProgress.this) {
                boolean phaseChanged = next != phase;
                updatePhase(next, roundStartNanos);
                // The first worker publishes even an unchanged phase, so that a shard that has just received slots
                // gets the phase too.
                if (phaseChanged || equals(workers.getFirst())) {
                    publish();
                }
            }
        }

        private void updatePhase(ShardRecord.Phase next, @Nullable Long roundStartNanos) {
            if (next == ShardRecord.Phase.LIVE) {
                untrackedSinceNanos = roundStartNanos;
            } else if (untrackedSinceNanos == null) { // otherwise keep the earlier time
                // If the worker was live until now, this is the moment from which changes may be missing.
                untrackedSinceNanos = phase == ShardRecord.Phase.LIVE ? (Long) nanoClock.getAsLong() : roundStartNanos;
            }
            phase = next;
        }

        /** @param seesAll whether the worker can catch up without a round */
        void setDetection(ChangeDetection.Kind kind, boolean seesAll) {
            if (kind != detection) {
                LOG.debug("Worker {} is using change detection mode {}", workers.indexOf(this), kind);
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

    /** Returns how changes are detected: NONE if any worker relies on rounds, and null before the first worker has reported. */
    ChangeDetection.@Nullable Kind detection() {
        return workers.stream().anyMatch(worker -> worker.detection == ChangeDetection.Kind.NONE)
                ? ChangeDetection.Kind.NONE
                : workers.getFirst().detection;
    }

    boolean seesAllChanges() {
        return workers.stream().allMatch(worker -> worker.seesAllChanges);
    }

    void warnHotKey(String warning) {
        events.warnHotKey(warning);
    }

    /** Warns that a round has found a change that the feeds did not report, so that rounds run continuously from now on. */
    void warnUnreportedChange(DatabaseKey key) {
        events.warnKeyByKey(
                "The " + key + " changed on the source without a notification. From now on all keys are rescanned"
                        + " continuously, and the target lags by one full scan. Check notify-keyspace-events,"
                        + " and any proxy in front of the source");
    }
}
