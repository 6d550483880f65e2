package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.AllowedLosses;
import dev.lockstep.format.internal.command.CommandAdapter;
import dev.lockstep.format.internal.command.CommandStream;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlanner;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.target.LargeCommandBudget;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.topology.Message;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The main loop that keeps the target up to date with one source shard, once the shard's snapshot has been copied. Confined to one thread.
 *
 * <p>{@link #run} assembles the collaborators. Each iteration of {@link #follow} then applies a part of the stream, measures the lag, takes
 * a step towards being live, and stores the offset from which a restart can resume.
 */
final class StreamFollower {

    private static final long RECONCILE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Duration MAX_REPAIR_LAG = Duration.ofSeconds(1);
    private static final int MAX_TRANSACTION_COMMANDS = 2_048;

    /** Receives the follower's state changes, and tells it when to stop. */
    interface Owner {
        boolean isStopped();

        /** Called at once, on an event loop, if a transaction failed and its effect is unknown. */
        void onDiverged(String reason);

        /** Called repeatedly while the target has caught up, and no key is known to differ. */
        void onCaughtUp();

        /** Called repeatedly with the reason why the copy does not become live; empty if there is none. */
        void onStalled(Message reason);

        /**
         * Called repeatedly.
         *
         * @param remainingBytes what cannot be applied without the source; empty until reception is suspended, and all else is applied
         *     and recorded
         */
        void setDrained(OptionalLong remainingBytes);
    }

    private final CopySession session;
    private final TargetAccess targetAccess;
    private final CopyOptions options;
    private final Clocks clocks;
    private final ShardRecordWriter recordWriter;
    private final Generation generation;
    /** Coordinates with the other shards' copies when slots move. Null if the source is not a cluster. */
    private final @Nullable SlotMigrationCoordinator migrations;

    private final Owner owner;
    private final PrimaryTimeline timeline;
    private final CopyMetadata metadata;
    private @Nullable Long writtenSyncedNanos;

    StreamFollower(
            CopySession session,
            ShardRecordWriter recordWriter,
            Generation generation,
            @Nullable SlotMigrationCoordinator migrations,
            Owner owner) {
        this.session = session;
        this.targetAccess = session.parts().targetAccess();
        this.options = session.parts().options();
        this.clocks = session.parts().clocks();
        this.recordWriter = recordWriter;
        this.generation = generation;
        this.migrations = migrations;
        this.owner = owner;
        this.timeline = session.source().timeline();
        this.metadata = new CopyMetadata(session.store(), session.shardNumber());
    }

    /**
     * Follows the stream until the owner stops it.
     *
     * @param suspectKeys includes the keys from before a reconnect
     * @param expiringKeys lists the keys whose extended expiry times must be restored
     * @param flushGuard stops a flush from a source server that the application no longer uses
     */
    void run(SuspectKeys suspectKeys, ExpiringKeys expiringKeys, FlushGuard flushGuard)
            throws RetryLaterException, InterruptedException, IOException {
        ShardRecord record = recordWriter.record();
        generation.releaseSnapshot();
        session.progress().onStreamStart(record.offset(), record.phase() == ShardRecord.Phase.CATCH_UP);
        ApplyQueue<TargetNode> queue = new ApplyQueue<>(
                record.offset(),
                session.primaries().roundTripTime().scaleBatchSize(MAX_TRANSACTION_COMMANDS),
                session.primaries()::nodeOf);
        // Each slot skips the units up to its checkpoint.
        session.store().readCheckpoints(record).forEach(queue::restoreCheckpoint);
        suspectKeys.setAppliedOffset(record.offset());
        boolean keysCouldExpire = record.phase() != ShardRecord.Phase.CATCH_UP; // after a full copy all have grace
        suspectKeys.restore(session.suspectKeyStore().retainSelected(options.selection), keysCouldExpire);
        session.reader().measureRoundTripTime();
        // Marks a key as suspect if it expired in the target before a write reached it.
        LateWriteDetector lateWrites = new LateWriteDetector(session, suspectKeys);
        ApplyPlanner planner = newPlanner();
        CatchUp catchUp = new CatchUp(recordWriter, planner, lateWrites, expiringKeys, session, generation, migrations);
        CommandStream stream = generation.commandsFrom(record.offset(), record.database());
        LargeCommandBudget.Reservation reservation =
                targetAccess.memory().largeCommands().newReservation();
        StreamApplier applier = new StreamApplier(
                session,
                stream,
                reservation,
                record,
                planner,
                new TransactionSender(session, queue, record.copyId(), suspectKeys, lateWrites, owner::onDiverged),
                suspectKeys,
                lateWrites,
                catchUp,
                flushGuard,
                migrations);
        if (migrations != null) {
            migrations.setStream(applier, planner, catchUp);
            migrations.publishResumePoint();
        }
        try (reservation) {
            follow(applier, catchUp, suspectKeys, lateWrites);
        }
        // A cut-over checks the phase after the stop, when a ping that is left unapplied must not count as lag.
        session.progress().setMaxLiveLag(Long.MAX_VALUE);
        applier.applyQueued();
        applier.awaitSuspectKeysStored();
    }

    private ApplyPlanner newPlanner() {
        AllowedLosses losses =
                new AllowedLosses(options.allowedLosses, session.parts().warnings());
        ApplyPlanner planner = new ApplyPlanner(
                new CommandAdapter(targetAccess.capabilities(), targetAccess.format(), losses),
                options.selection,
                clocks.wallMillis(),
                offset -> timeline.partAt(offset, generation.arrivals()));
        // The keys that permit this process to write must not be moved by a replicated SWAPDB.
        planner.keepInDatabaseZero(targetAccess.fence()::keys);
        if (session.reader().isRedisBefore7()) {
            planner.setLegacyXclaim(ApplyPlanner.LegacyXclaim.SOURCE);
        } else if (!targetAccess.format().supports(RdbFormat.REDIS_7)) {
            planner.setLegacyXclaim(ApplyPlanner.LegacyXclaim.TARGET_ONLY);
        }
        return planner;
    }

    private void follow(StreamApplier applier, CatchUp catchUp, SuspectKeys suspectKeys, LateWriteDetector lateWrites)
            throws RetryLaterException, InterruptedException, IOException {
        // The offset that the target's replicas have confirmed, and that therefore survives a failover of the target.
        DurableOffset durable =
                new DurableOffset(session.replicaWait(), recordWriter.record().offset(), clocks.nowNanos());
        KeyRepair repair = new KeyRepair(session, applier, suspectKeys, catchUp, recordWriter, migrations);
        StallDetector stallDetector =
                new StallDetector(generation.endOffset() - applier.appliedOffset(), clocks.nowNanos());
        // Whether this shard's stream covers exactly the slots that the shard owns, with no import in progress.
        boolean slotsSettled = migrations == null;
        boolean lossGuardArmed = false;
        boolean isDrained = false;
        // These measure how long an offset takes from received to applied, and from applied to repaired.
        ApplyDelayTracker applyDelay = new ApplyDelayTracker(generation.endOffset(), clocks::nowNanos);
        ApplyDelayTracker repairDelay = new ApplyDelayTracker(generation.endOffset(), clocks::nowNanos, MAX_REPAIR_LAG);
        while (!owner.isStopped()) {
            // 1. Pass on the state that the last iteration has reached.
            if (catchUp.isLive() && !lossGuardArmed) {
                session.armLossGuard(); // from now on, a source that loses its data must not empty the target
                lossGuardArmed = true;
                writeSyncedAt(Math.min(durable.offset(), suspectKeys.consistentOffset()));
            }
            Latencies latencies = session.latencies();
            session.progress().setMaxLiveLag(LiveDecision.maxLiveLagMillis(latencies));
            reportPhase(catchUp, suspectKeys);
            lateWrites.onProgress(
                    timeline.lastSampleUpTo(applier.appliedOffset()), catchUp.stage() == LiveDecision.Stage.DELAYING);
            // A scan reads the expiry times that earlier sessions wrote. It would miss a slot that is being imported.
            if (slotsSettled && lateWrites.expiries().isScanPageDue()) {
                applier.applyQueued();
                lateWrites.expiries().scanNextPage();
            }

            // 2. Apply a batch of the stream, and take over the slots that have arrived.
            boolean isSuspended = session.source().isSuspended();
            applier.applyAvailable(catchUp.mayWaitForStream());
            boolean hasStreamEnded = isSuspended && applier.hasAppliedAll();
            session.checkHealth(generation);
            if (migrations != null) {
                migrations.publishProgress();
                if (!isSuspended && migrations.takeover().isReconcileDue(RECONCILE_INTERVAL_NANOS)) {
                    slotsSettled = migrations.reconcile();
                }
            }

            // 3. Measure the lag, and explain a stall.
            suspectKeys.setAppliedOffset(applier.appliedOffset());
            long lagMillis = session.progress()
                    .onStreamProgress(
                            suspectKeys.consistentOffset(),
                            applier.appliedOffset(),
                            generation.endOffset(),
                            applier.unitCount());
            // The allowance is the delay that network latency explains, and in a cluster a deletion's wait for a poll.
            boolean isKeepingUp = applyDelay.isKeepingUp(
                    applier.appliedOffset(),
                    generation.endOffset(),
                    latencies.allowanceMillis()
                            + (migrations == null ? 0 : session.source().pollIntervalMillis()));
            LiveDecision.StreamStatus stream = new LiveDecision.StreamStatus(
                    session.source().isStreaming(),
                    lagMillis,
                    isKeepingUp,
                    slotsSettled && !catchUp.isAwaitingMigrations(),
                    repair.hasKeysFromSlowBatch(),
                    latencies);
            long backlogBytes = generation.endOffset() - applier.appliedOffset();
            owner.onStalled(stallDetector.stallReason(
                    new StallDetector.State(
                            catchUp.stage(), stream, backlogBytes, applier.crossSlotNanos(), applier.waitReason()),
                    clocks.nowNanos()));

            // 4. Add or remove grace, and repair suspect keys. Since new ones may keep coming, prompt repairs suffice.
            catchUp.advance(applier, stream, hasStreamEnded);
            advanceRepair(repair, catchUp, stream, suspectKeys);
            boolean repairKeepsUp = LiveDecision.mayRepair(catchUp.stage())
                    && !repair.isDone()
                    && repairDelay.isKeepingUp(
                            suspectKeys.consistentOffset(), applier.appliedOffset(), 2 * latencies.allowanceMillis());
            if (LiveDecision.shouldGoLive(catchUp.stage(), repair.isDone(), repairKeepsUp)) {
                catchUp.goLive();
                owner.onCaughtUp();
            }

            // 5. Store and publish how far the target's replicas have the stream, and whether a drain is complete.
            if (durable.poll(applier.appliedOffset(), clocks.nowNanos())) {
                storeResumePoint(applier, durable.offset());
            }
            if (migrations != null) {
                migrations.publishSynced(
                        timeline.completeBeforeNanos(
                                generation, Math.min(durable.offset(), suspectKeys.consistentOffset())),
                        hasStreamEnded);
            }
            isDrained =
                    hasStreamEnded && durable.offset() == applier.appliedOffset() && !catchUp.isRestoringKnownKeys();
            if (isDrained) {
                writeSyncedAt(suspectKeys.consistentOffset()); // an idle source moves its offset only every 10 s
            }
            // A backlog that does not need the source is only an incomplete last command, which does not count.
            owner.setDrained(
                    isDrained ? OptionalLong.of(applier.needsSource() ? backlogBytes : 0) : OptionalLong.empty());
        }
        if (isDrained) {
            writeSyncedAt(suspectKeys.consistentOffset()); // another shard may have finished since
            metadata.awaitWrites();
        }
    }

    private void advanceRepair(
            KeyRepair repair, CatchUp catchUp, LiveDecision.StreamStatus stream, SuspectKeys suspectKeys)
            throws RetryLaterException, InterruptedException {
        if (LiveDecision.mayRepair(catchUp.stage())) {
            repair.advance(generation, /* mayRead= */ true, stream.lagMillis());
        } else if (LiveDecision.mayRepairWithGrace(catchUp.stage(), stream)) {
            repair.advance(generation, /* mayRead= */ stream.isKeepingUp(), stream.lagMillis());
        } else {
            repair.suspend();
            if (!repair.isDone()) {
                catchUp.onRepairsPostponed(suspectKeys.size());
            }
        }
    }

    /**
     * Shows the stored phase to the user. A stored LIVE may only describe an earlier process. So it is not shown until the stream arrives,
     * and it is shown as BEHIND while this session is not live yet and has suspect keys.
     */
    private void reportPhase(CatchUp catchUp, SuspectKeys suspectKeys) {
        ShardRecord.Phase phase = recordWriter.isLive() && !catchUp.isLive() && !suspectKeys.isEmpty()
                ? ShardRecord.Phase.BEHIND
                : recordWriter.phase();
        if (phase != ShardRecord.Phase.LIVE || session.source().isStreaming()) {
            session.progress().setPhase(phase);
        }
    }

    /** Stores an offset that the target's replicas have confirmed, and frees the buffered stream before it. */
    private void storeResumePoint(StreamApplier applier, long offset)
            throws RetryLaterException, InterruptedException, IOException {
        applier.awaitSuspectKeysStored();
        long syncedOffset = Math.min(offset, applier.consistentOffset());
        writeSyncedAt(syncedOffset);
        timeline.release(syncedOffset);
        String replicationId = generation.replicationIdAt(offset);
        recordWriter.write(recordWriter.record().withPosition(replicationId, offset, applier.databaseAt(offset)));
        if (migrations != null) {
            migrations.publishResumePoint();
        }
        generation.release(offset);
    }

    /** Stores up to when the target has all writes, for the next process, which counts its downtime as lag, and for a promotion. */
    private void writeSyncedAt(long offset) {
        Long nanos = timeline.completeBeforeNanos(generation, offset);
        if (nanos != null && migrations != null) {
            nanos = migrations.syncedNanosOfSlots(nanos);
        }
        if (nanos != null && !nanos.equals(writtenSyncedNanos)) {
            writtenSyncedNanos = nanos;
            long ageMillis = TimeUnit.NANOSECONDS.toMillis(clocks.nowNanos() - nanos) + 1; // rounded up
            metadata.writeAsync(CopyMetadata.Field.SYNCED, Long.toString(clocks.nowMillis() - ageMillis));
        }
    }
}
