package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SlotsMovedException;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.CopyThread;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.transfer.server.DatabaseMixing;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.source.SourceNodes;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Position;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Copies one source shard on its own thread until it is stopped: first a snapshot if needed (the full copy), then the replication stream.
 * The data comes from the spool. A session runs until a failure, and the next session resumes from the shard's progress record in the
 * target. That record has one of these phases:
 *
 * <ul>
 *   <li>COPY: the snapshot is being copied, and the target's keys that it lacks are removed. A copy returns here if the source or the spool
 *       cannot continue from the target's offset, or after DIVERGED.
 *   <li>CATCH_UP: the snapshot has been copied, and the stream is being applied.
 *   <li>LIVE: the copy has caught up.
 *   <li>BEHIND: the copy lags, or has yet to restore the expiry times that it postponed while lagging.
 *   <li>DIVERGED: the target differs in a way that copying single keys cannot repair.
 * </ul>
 */
final class ShardCopy extends CopyThread {
    private static final Logger LOG = LoggerFactory.getLogger(ShardCopy.class);
    private static final int MAX_DIVERGENCES = 3;

    private final int shardNumber;
    private final String shard;
    private final ServerAccess sourceAccess;
    /** Detects that the application has moved to another primary. A flush of the abandoned server must not reach the target. */
    private final AbandonmentWatcher abandonment;

    private final ShardReceiver receiver;
    private final CopyParts parts;
    private final ShardProgress progress;
    private final SourceReader reader;
    private final SuspectKeys suspectKeys;
    /** Keeps a full copy from writing until the snapshots of all shards have been checked. */
    private final SnapshotCheckBarrier barrier;

    /** The holder of each slot, shared by all shards' copies. Null if the source is not a cluster. */
    private final @Nullable SlotCoverage coverage;

    /** Why the target is known to differ; null if it is not, or once DIVERGED has been recorded in the target. */
    private final AtomicReference<@Nullable String> divergenceReason = new AtomicReference<>();

    /** What the full copy waits for at the barrier; empty if it does not wait. */
    private volatile Message barrierWaitReason = Message.EMPTY;

    private final DatabaseMixing targetMixing = new DatabaseMixing(); // detects a fault of Valkey's slot migration
    private int consecutiveDivergences;
    private volatile Message stallReason = Message.EMPTY;
    private volatile boolean hasFollowedStream;

    /** What a promotion's drain has left of the spool; empty until it is drained. */
    private volatile OptionalLong bytesAfterDrain = OptionalLong.empty();

    private final StreamFollower.Owner followerOwner = new StreamFollower.Owner() {
        @Override
        public boolean isStopped() {
            return ShardCopy.this.isStopped();
        }

        @Override
        public void onDiverged(String reason) {
            divergenceReason.compareAndSet(null, reason);
        }

        @Override
        public void onCaughtUp() {
            consecutiveDivergences = 0;
        }

        @Override
        public void setDrained(OptionalLong remainingBytes) {
            bytesAfterDrain = remainingBytes;
        }

        @Override
        public void onStalled(Message reason) {
            if (!reason.equals(stallReason)) {
                LOG.debug(
                        "Source shard {} is {}", shard, reason.isEmpty() ? "no longer stalled" : "stalled: " + reason);
            }
            stallReason = reason;
        }
    };

    /**
     * @param shardNumber the number of the shard's record in the target
     * @param receiver fills the spool; closed by {@link #release}
     * @param coverage null if the source is not a cluster
     */
    ShardCopy(
            int shardNumber,
            String shard,
            ServerAccess sourceAccess,
            AbandonmentWatcher abandonment,
            ShardReceiver receiver,
            CopyParts parts,
            CopyEvents events,
            SnapshotCheckBarrier barrier,
            @Nullable SlotCoverage coverage) {
        super("lockstep-copy-" + shardNumber, "Source shard " + shard);
        this.shardNumber = shardNumber;
        this.shard = shard;
        this.sourceAccess = sourceAccess;
        this.abandonment = abandonment;
        this.receiver = receiver;
        this.parts = parts;
        this.barrier = barrier;
        this.coverage = coverage;
        if (coverage != null) {
            coverage.setReceiver(shardNumber, receiver);
        }
        this.suspectKeys = new SuspectKeys(parts.selection(), parts.heapShare(MemoryBudget.Use.SUSPECT_KEYS));
        this.progress = new ShardProgress(shard, parts::nowNanos, events, receiver.timeline());
        this.reader = new SourceReader(shard, newNodes(), parts.heapShare(MemoryBudget.Use.REPAIRS));
    }

    int number() {
        return shardNumber;
    }

    String shard() {
        return shard;
    }

    private SourceNodes newNodes() {
        return new SourceNodes(
                sourceAccess,
                ServerAccess.READER_CLIENT_NAME,
                parts.targetAccess().timeout(),
                parts.selection().assignedSlots());
    }

    SyncProgress.Lane progress() {
        // Right after a start no stream has arrived, so only the primary's offset shows the lag. That offset is usable
        // only if the primary's replication ID is that of the stream.
        Position sourcePosition = ShardNodes.position(sourceAccess.shard(shard));
        boolean hasOtherReplicationId =
                sourcePosition != null && !sourcePosition.replicationId().equals(receiver.replicationId());
        long sourceOffset = sourcePosition == null || hasOtherReplicationId ? 0 : sourcePosition.offset();

        return progress.toLane(
                sourceOffset,
                phase -> blockedReason(phase, hasOtherReplicationId),
                stallReason,
                receiver.awaitsSnapshot());
    }

    private Message blockedReason(SyncProgress.Phase phase, boolean hasOtherReplicationId) {
        Message receiveProblem = receiver.stallReason(phase);
        Message waitReason = barrierWaitReason;
        if (!waitReason.isEmpty()) {
            return Message.join(Message.Separator.SEMICOLON, waitReason, receiveProblem);
        }
        return receiveProblem.isEmpty() && hasOtherReplicationId && phase == SyncProgress.Phase.LIVE
                ? Message.of("sync.source.id-changed")
                : receiveProblem;
    }

    void setSuspended(boolean suspend) {
        receiver.setSuspended(suspend);
    }

    SourceCopier.Backlog backlog() {
        Generation generation = receiver.activeGeneration();
        // A drain leaves out a new shard, whose snapshot needs the source. The target has its keys from other shards.
        boolean isLeftOut = receiver.isSuspended() && heldSlots().isEmpty() && !hasFollowedStream;
        if (generation == null || isLeftOut) {
            return new SourceCopier.Backlog(/* isDrained= */ isLeftOut, /* isAdvancing= */ false, 0, 0);
        }
        OptionalLong remainingBytes = bytesAfterDrain;
        boolean drained = remainingBytes.isPresent() && receiver.isSuspended();
        long endOffset = generation.endOffset();
        long bytes = drained
                ? remainingBytes.getAsLong()
                : progress.unappliedBytes(generation.origin().offset(), endOffset);
        return new SourceCopier.Backlog(drained, progress.pollAdvancing(), bytes, endOffset);
    }

    /** Reports why this copy, which has been stopped, is not restarted yet. */
    void reportBlocked(Message reason) {
        progress.setPhase(ShardRecord.Phase.DIVERGED);
        reportTransientFailure(reason);
    }

    /** Frees the spool, once the thread has ended. */
    void release() {
        receiver.close();
    }

    static SourceCopier.Backlog backlogOf(List<ShardCopy> copies) {
        return copies.stream().map(ShardCopy::backlog).reduce(SourceCopier.Backlog.NONE, SourceCopier.Backlog::plus);
    }

    /** Stops the copies after the transactions in flight, and frees their spools. */
    static void stopAndRelease(List<ShardCopy> copies, Duration timeout) {
        stopAll(copies, timeout);
        boolean interrupted = Thread.interrupted(); // the spools' file channels refuse an interrupted thread
        copies.forEach(ShardCopy::release);
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    protected List<ShardProgress> shardProgress() {
        return List.of(progress);
    }

    @Override
    protected long progressCounter() {
        return progress.progressCounter();
    }

    /** If the order between the shards' streams is lost, this only records that. {@code ShardSupervisor} then restarts all shards. */
    @Override
    protected void onExit(@Nullable RuntimeException reason) {
        reader.close();
        if (!(reason instanceof SlotsMovedException)) {
            super.onExit(reason);
        } else if (coverage == null) {
            super.onExit(new OperatorNeededException(String.valueOf(reason.getMessage()), reason));
        } else {
            reportTransientFailure(Message.from(reason));
            coverage.markOrderLost(Message.from(reason));
        }
    }

    @Override
    protected void runSession() throws RetryLaterException, InterruptedException {
        try (TargetNodes primaries = parts.targetAccess().connect();
                SourceNodes nodes = newNodes()) {
            CopySession session =
                    CopySession.open(shardNumber, receiver, reader, parts, primaries, this::heldSlots, progress);
            TargetStore store = session.store();
            ShardRecord record = store.readShardRecord(shardNumber);
            readSyncedTime(store);
            // A slot that moves in the target ends the session, so checking here sees each move that had writes.
            if (primaries.isSharded()
                    && parts.targetAccess().databaseCount() > 1
                    && targetMixing.update(primaries.readFacts())
                    && record != null) {
                divergenceReason.compareAndSet(
                        null,
                        "Valkey may have applied writes to the wrong database during an atomic slot migration"
                                + " on the target");
            }
            if (record != null && divergenceReason.get() != null) {
                markDiverged(store, record);
                record = store.readShardRecord(shardNumber);
            }
            try {
                resume(session, record, nodes);
            } catch (RetryLaterException e) {
                // If an oversized write may have broken the connection, name its key in the failure.
                throw primaries.attributeToLargeWrite(e);
            } catch (DivergenceException e) {
                divergenceReason.compareAndSet(null, e.getMessage());
                progress.setPhase(ShardRecord.Phase.DIVERGED);
                ShardRecord current = store.readShardRecord(shardNumber);
                if (current != null) {
                    markDiverged(store, current);
                } else {
                    divergenceReason.set(null); // the target has no record to invalidate
                }
                throw new RetryLaterException(Message.of("sync.copy.diverged", Message.from(e)));
            }
        } catch (IOException e) {
            throw CopySession.unusableSpool(shard, e);
        } finally {
            forbidInterrupt();
            bytesAfterDrain = OptionalLong.empty();
            if (coverage != null) {
                // Until the next session, the other shards must assume the worst.
                coverage.setAppliedOffset(shardNumber, SlotCoverage.UNKNOWN_OFFSET, /* mayHaveGrace= */ true);
            }
        }
    }

    /** Counts the time since the target last had all writes as lag, which includes the downtime of this process. */
    private void readSyncedTime(TargetStore store) throws RetryLaterException, InterruptedException {
        Instant synced = new CopyMetadata(store, shardNumber).readSyncedTime();
        if (synced != null) {
            progress.setSyncedAgo(Duration.ofMillis(parts.clocks().nowMillis() - synced.toEpochMilli()));
        }
    }

    /** Marks the record as diverged, which forces a new full copy. */
    private void markDiverged(TargetStore store, ShardRecord record) throws RetryLaterException, InterruptedException {
        String reason = String.valueOf(divergenceReason.get());
        store.write(record.withPhase(ShardRecord.Phase.DIVERGED));
        divergenceReason.set(null);
        // A value that another sync has built in the source may be too large to repair. That does not count as a fault.
        if (!suspectKeys.hasUpstreamValue() && ++consecutiveDivergences > MAX_DIVERGENCES) {
            throw new OperatorNeededException(
                    "Source shard " + shard + " has diverged from the target again after " + MAX_DIVERGENCES
                            + " full copies: " + reason
                            + ". If the cause is unclear, check whether another client writes to the target");
        }
        LOG.warn("Starting a new full copy of source shard {}: {}", shardNumber, reason);
    }

    /** Chooses the generation to resume from, runs the full copy if one is needed, and then follows the stream. */
    private void resume(CopySession session, @Nullable ShardRecord latest, SourceNodes nodes)
            throws RetryLaterException, InterruptedException, IOException {
        TargetStore store = session.store();
        ShardRecord stored = checkTargetIntact(session, latest);
        ShardRecordWriter recordWriter = new ShardRecordWriter(session, stored);
        SlotMigrationCoordinator migrations = coverage == null
                ? null
                : new SlotMigrationCoordinator(session, recordWriter, coverage, nodes, suspectKeys, this::isStopped);
        // Null unless the shard holds slots of a cluster. Only then must its snapshot wait until no slot moves.
        SlotTakeover takeover = migrations == null || heldSlots().isEmpty() ? null : migrations.takeover();
        boolean isNewShard = migrations != null && takeover == null;
        if (takeover != null && (stored == null || stored.phase() == ShardRecord.Phase.DIVERGED)) {
            takeover.checkSlotsStable(); // before the source makes a snapshot
        } else if (coverage != null && isNewShard && (stored == null || stored.phase() == ShardRecord.Phase.COPY)) {
            coverage.importLog(shardNumber).expectSnapshot();
        }
        // Until the stream is followed, a stop may interrupt the thread, since a session can resume from any point.
        allowInterrupt();
        Map<Integer, Long> checkpoints = stored == null ? Map.of() : store.readCheckpoints(stored);
        long maxAppliedOffset = checkpoints.isEmpty() ? -1 : Collections.max(checkpoints.values());
        ShardReceiver.Resumed resumed = receiver.resume(stored, maxAppliedOffset);
        Generation generation = resumed.generation();
        LOG.debug(
                "Resuming source shard {} ({}): action={}, phase saved on the target={}, spool={}",
                shardNumber,
                shard,
                resumed.decision(),
                stored == null ? "none" : stored.phase(),
                generation);
        try (ShardFullCopy fullCopy = new ShardFullCopy(session, generation)) {
            if (resumed.decision().startsOver()) {
                if (takeover != null) {
                    takeover.checkSlotsStable();
                }
                // Have the target's current keys listed, so that those which the snapshot lacks can be deleted.
                fullCopy.requestPreexistingKeys();
                checkSnapshot(session, generation, stored);
                fullCopy.begin(recordWriter, suspectKeys);
                if (coverage != null) { // the new snapshot makes it irrelevant how the slots came here
                    heldSlots().stream().forEach(coverage.handoffs()::remove);
                }
            } else {
                // This shard needs no new snapshot, so the other shards need not wait for one.
                barrier.onStreamResumed(shardNumber, () -> receiver.isStreaming() || receiver.isSpoolFull());
            }
            receiver.activate(generation);
            store.markRunning();
            if (migrations != null) {
                migrations.setGeneration(generation);
            }
            if (recordWriter.phase() == ShardRecord.Phase.COPY) {
                copySnapshot(fullCopy, recordWriter, migrations, isNewShard);
            }
            forbidInterrupt();
            hasFollowedStream = true;
            new StreamFollower(session, recordWriter, generation, migrations, followerOwner)
                    .run(
                            suspectKeys,
                            fullCopy.expiringKeys(),
                            new FlushGuard(session, generation, abandonment, () -> sourceAccess.shard(shard)));
        } catch (IOException e) {
            throw session.spoolReadFailure(generation, e);
        }
    }

    /** Checks that the target has neither evicted nor lost keys. Returns the record to resume from, which a rollback makes older. */
    private static @Nullable ShardRecord checkTargetIntact(CopySession session, @Nullable ShardRecord latest)
            throws RetryLaterException, InterruptedException {
        if (latest == null || latest.phase() == ShardRecord.Phase.DIVERGED) {
            session.evictions().requireEvictionStopped(); // before the source makes a snapshot
            return latest;
        }
        session.evictions().check();
        return session.store().watchCanaries(latest).check();
    }

    private void copySnapshot(
            ShardFullCopy fullCopy,
            ShardRecordWriter recordWriter,
            @Nullable SlotMigrationCoordinator migrations,
            boolean isNewShard)
            throws RetryLaterException, InterruptedException, IOException {
        if (migrations != null && isNewShard) {
            // A new shard copies the slots that it owns or imports, and must still have them afterwards.
            SlotMigrationCoordinator.SnapshotSlots slots = migrations.prepareNewShard();
            fullCopy.run(recordWriter, slots.copied(), slots.replaced());
            migrations.takeover().checkSlotsKept(slots.copied());
        } else {
            fullCopy.run(recordWriter, migrations == null ? null : heldSlots(), heldSlots());
        }
    }

    /** Returns when the snapshot may replace the target's keys. */
    private void checkSnapshot(CopySession session, Generation generation, @Nullable ShardRecord stored)
            throws RetryLaterException, InterruptedException {
        abandonment.checkNotAbandoned(); // the snapshot may follow a flush
        SnapshotChecks checks = new SnapshotChecks(session, generation, barrier);
        LOG.debug("Checking the snapshot of source shard {}", shardNumber);
        checks.run(stored);
        LOG.debug("Checked the snapshot of source shard {}; waiting for the other shards", shardNumber);
        try {
            checks.awaitOtherShards(reason -> barrierWaitReason = reason);
        } finally {
            barrierWaitReason = Message.EMPTY;
        }
    }

    /** All slots if the source is not a cluster. */
    private BitSet heldSlots() {
        return coverage == null ? SlotSets.all() : coverage.slots(shardNumber);
    }
}
