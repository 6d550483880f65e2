package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ApplyPlanner;
import dev.lockstep.sync.internal.command.AllowedLosses;
import dev.lockstep.sync.internal.command.CommandAdapter;
import dev.lockstep.sync.internal.command.CommandStream;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.rdb.RdbFormat;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.LargeCommandBudget;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.spool.Generation;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The main loop of a source shard's copy after its snapshot. It applies the replication stream, decides when the copy is live (has caught
 * up), repairs suspect keys (keys that may differ in the target), and records the offset that the target's replicas have confirmed.
 * Confined to one thread.
 */
final class StreamFollower {

    private static final long RECONCILE_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final Duration MAX_REPAIR_LAG = Duration.ofSeconds(1);
    private static final int MAX_TRANSACTION_COMMANDS = 2_048;

    /** The shard's copy, as the follower needs it. */
    interface Owner {
        boolean isStopped();

        /** Called at once, on an event loop, if a transaction failed and its effect is unknown. */
        void onDiverged(String reason);

        /** Called repeatedly while the target has caught up, and no key is known to differ. */
        void onCaughtUp();

        /** Called repeatedly with the reason why the copy does not become live; empty if there is none. */
        void onStalled(String reason);
    }

    private final CopySession session;
    private final CopyContext context;
    private final ShardRecordWriter recordWriter;
    private final Generation generation;
    private final @Nullable SlotMigrationCoordinator migrations;
    private final Owner owner;

    /**
     * @param generation the shard's snapshot and replication stream, buffered on disk
     * @param migrations null if the source is not a cluster
     */
    StreamFollower(
            CopySession session,
            ShardRecordWriter recordWriter,
            Generation generation,
            @Nullable SlotMigrationCoordinator migrations,
            Owner owner) {
        this.session = session;
        this.context = session.context();
        this.recordWriter = recordWriter;
        this.generation = generation;
        this.migrations = migrations;
        this.owner = owner;
    }

    /** {@code suspectKeys} and {@code expiries} include the entries from before a reconnect. */
    void run(SuspectKeys suspectKeys, ExpiryTable expiries, ExpiringKeys expiringKeys, FlushGuard flushGuard)
            throws RetryLaterException, InterruptedException, IOException {
        ShardRecord record = recordWriter.record();
        generation.releaseSnapshot();
        ApplyQueue<TargetNode> queue = new ApplyQueue<>(
                record.offset(),
                session.primaries().roundTripTime().scaleBatchSize(MAX_TRANSACTION_COMMANDS),
                session.primaries()::nodeOf);
        session.store().readCheckpoints(record).forEach(queue::restoreCheckpoint);
        suspectKeys.setAppliedOffset(record.offset());
        // In phase CATCH_UP, right after a full copy, all expiry times are still extended, so no key can have expired
        // in the target.
        suspectKeys.restore(
                session.suspectKeyStore().read(context.selection()), record.phase() != ShardRecord.Phase.CATCH_UP);
        session.reader().measureRoundTripTime();
        LateWriteDetector lateWrites = new LateWriteDetector(session, expiries, suspectKeys);
        ApplyPlanner planner = new ApplyPlanner(
                new CommandAdapter(
                        context.targetCapabilities(),
                        context.targetFormat(),
                        new AllowedLosses(context.allowedLosses(), context.warnings())),
                context.selection(),
                context.wallClockMillis(),
                generation.arrivals());
        planner.keepInDatabaseZero(context.fence()::keys);
        // XCLAIM behaves differently before Redis 7.0.
        if (session.reader().isRedisBefore7()) {
            planner.expectClaimsOfDeletedEntries();
        } else if (!context.targetFormat().supports(RdbFormat.REDIS_7)) {
            planner.stripJustIdFromClaims();
        }
        CatchUp catchUp =
                new CatchUp(recordWriter, planner, suspectKeys, lateWrites, expiringKeys, session, generation);
        CommandStream stream = new CommandStream(
                generation.stream(), record.offset(), record.database(), CommandStream.MAX_BULK_BYTES);
        LargeCommandBudget.Reservation reservation =
                context.memory().largeCommands().newReservation();
        StreamApplier applier = new StreamApplier(
                session,
                stream,
                reservation,
                record,
                planner,
                new TransactionSender(session, queue, record.copyId(), suspectKeys, lateWrites, owner::onDiverged),
                suspectKeys,
                catchUp,
                flushGuard,
                migrations == null ? null : migrations.slotGate());
        if (migrations != null) {
            migrations.setStream(applier, planner, catchUp);
        }
        try (reservation) {
            follow(applier, catchUp, suspectKeys, lateWrites);
        }
        applier.drain();
        applier.awaitSuspectKeysStored();
    }

    private void follow(StreamApplier applier, CatchUp catchUp, SuspectKeys suspectKeys, LateWriteDetector lateWrites)
            throws RetryLaterException, InterruptedException, IOException {
        DurableOffset durable =
                new DurableOffset(session.replicaWait(), recordWriter.record().offset(), context.nowNanos());
        KeyRepair repair = new KeyRepair(session, applier, suspectKeys, lateWrites, recordWriter, migrations);
        StallDetector stallDetector =
                new StallDetector(generation.endOffset() - applier.appliedOffset(), context.nowNanos());
        boolean slotsSettled = migrations == null;
        boolean lossGuardArmed = false;
        ApplyDelayTracker applyDelay = new ApplyDelayTracker(generation.endOffset(), context::nowNanos);
        ApplyDelayTracker repairDelay =
                new ApplyDelayTracker(generation.endOffset(), context::nowNanos, MAX_REPAIR_LAG);
        while (!owner.isStopped()) {
            // Once the copy is live, a source that loses its data must not empty the target.
            if (catchUp.isLive() && !lossGuardArmed) {
                session.armLossGuard();
                lossGuardArmed = true;
            }
            // After a restart, the stored phase LIVE only describes the earlier process, so it is not reported until
            // the stream arrives.
            if (recordWriter.phase() != ShardRecord.Phase.LIVE
                    || session.source().isStreaming()) {
                session.progress().setPhase(recordWriter.phase());
            }
            lateWrites.enableIfHighLatency();
            applier.applyAvailable(catchUp.mayWaitForStream());
            session.checkHealth(generation);
            if (migrations != null) {
                migrations.publishProgress();
                slotsSettled = migrations.takeover().isReconcileDue(RECONCILE_INTERVAL_NANOS)
                        ? migrations.takeover().reconcile()
                        : slotsSettled;
            }
            suspectKeys.setAppliedOffset(applier.appliedOffset());
            long lagMillis = session.progress()
                    .onStreamProgress(
                            suspectKeys.consistentOffset(),
                            applier.appliedOffset(),
                            generation.endOffset(),
                            applier.unitCount());
            Latencies latencies = session.latencies();
            boolean isKeepingUp = applyDelay.isKeepingUp(
                    applier.appliedOffset(), generation.endOffset(), latencies.allowanceMillis());
            LiveDecision.StreamStatus stream = new LiveDecision.StreamStatus(
                    session.source().isStreaming(), lagMillis, isKeepingUp, slotsSettled, latencies);
            long backlogBytes = generation.endOffset() - applier.appliedOffset();
            owner.onStalled(stallDetector.stallReason(
                    new StallDetector.State(catchUp.stage(), stream, backlogBytes, applier.crossSlotNanos()),
                    context.nowNanos()));
            catchUp.advance(applier, stream);
            boolean repairKeepsUp = false;
            if (LiveDecision.mayRepair(catchUp.stage())) {
                repair.advance(generation);
                repairKeepsUp = !repair.isDone()
                        && repairDelay.isKeepingUp(
                                suspectKeys.consistentOffset(),
                                applier.appliedOffset(),
                                2 * latencies.allowanceMillis());
            } else {
                repair.suspend();
            }
            if (LiveDecision.shouldGoLive(catchUp.stage(), repair.isDone(), repairKeepsUp)) {
                catchUp.goLive();
                owner.onCaughtUp();
            }
            // Store the offset that the replicas have confirmed as the resume point, and free the buffered stream
            // before it.
            if (durable.poll(applier.resumeOffset(), context.nowNanos())) {
                applier.awaitSuspectKeysStored();
                recordWriter.write(recordWriter
                        .record()
                        .withPosition(
                                generation.replicationIdAt(durable.offset()),
                                durable.offset(),
                                applier.databaseAt(durable.offset())));
                generation.release(durable.offset());
            }
        }
    }
}
