package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.failure.SourceLostDataException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.KeyMapping;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.apply.ModuleTypeProbe;
import dev.lockstep.sync.internal.transfer.apply.SnapshotInspector;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.spool.SnapshotFile;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a source shard's snapshot may replace the target's keys, before any of it is applied: no other client has written to the
 * target, the source has not lost writes, the target can hold all values, and no two keys are mapped to one. Confined to one thread.
 */
final class SnapshotChecks {

    private static final long POLL_MILLIS = 20;

    /** A shorter wait is usual, since no two snapshots begin at the same time. */
    private static final long REPORT_WAIT_AFTER_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopySession session;
    private final CopyParts parts;
    /** Has the snapshot to check. Abandoning it makes the copy request a new one. */
    private final Generation generation;

    /** Keeps all shards from writing their initial snapshots until every shard has passed these checks. */
    private final SnapshotCheckBarrier barrier;

    SnapshotChecks(CopySession session, Generation generation, SnapshotCheckBarrier barrier) {
        this.barrier = barrier;
        this.session = session;
        this.parts = session.parts();
        this.generation = generation;
    }

    /**
     * Runs the checks, and reports their success to the barrier.
     *
     * @param stored the shard's progress record in the target; null if there is none
     * @throws OperatorNeededException if the copy must not go on
     */
    void run(@Nullable ShardRecord stored) throws RetryLaterException, InterruptedException {
        SnapshotFile snapshot = generation.snapshot();
        if (snapshot != null) {
            checkLoss(stored);
            checkValuesFit(new SnapshotInspector(snapshot));
        }
        if (stored != null) { // for a first copy, the checks at startup have covered this
            checkNoConflicts();
        }
        barrier.onSnapshotChecked(session.shardNumber(), () -> session.source().isCurrent(generation));
    }

    /**
     * Waits until the other shards have been checked too.
     *
     * @param onWaiting during a long wait, repeatedly receives a message that names a pending shard
     */
    void awaitOtherShards(Consumer<Message> onWaiting) throws RetryLaterException, InterruptedException {
        long startNanos = parts.nowNanos();
        String reportedShard = "";
        for (List<String> pendingShards = barrier.pollPendingShards();
                !pendingShards.isEmpty();
                pendingShards = barrier.pollPendingShards()) {
            session.checkHealth(generation);
            if (parts.nowNanos() - startNanos > REPORT_WAIT_AFTER_NANOS) {
                // Only one is named, since each new text is logged for each shard that waits.
                reportedShard = pendingShards.contains(reportedShard) ? reportedShard : pendingShards.getLast();
                onWaiting.accept(Message.of("sync.copy.awaiting-checks", reportedShard));
            }
            Thread.sleep(POLL_MILLIS);
        }
        session.checkHealth(generation);
    }

    private void checkLoss(@Nullable ShardRecord stored) throws RetryLaterException, InterruptedException {
        SourceLossGuard guard = session.lossGuard();
        boolean isFirstCopy = stored == null && !guard.wasLive() && !guard.hasRecordedLoss();
        parts.newForeignWrites(session.primaries()).check(guard);
        // The same history has lost nothing. But if the user has accepted a loss, the detector must clear its record.
        boolean isSameHistory = stored != null
                && stored.replicationId().equals(generation.origin().replicationId());
        if (isFirstCopy || (isSameHistory && !guard.isLossAccepted())) {
            return;
        }
        // The detector checks the primary, which proves nothing about a snapshot with another replication ID.
        if (!session.reader().position().replicationId().equals(generation.replicationId())) {
            session.source().abandon(generation, "the replication ID has changed");
            throw new RetryLaterException(Message.of("sync.psync.snapshot-id"));
        }
        try {
            parts.newLossDetector(session.primaries(), guard)
                    .check(session.reader().connection(), session.slots().get());
        } catch (SourceLostDataException e) {
            // the source may have its data back at the next start
            session.source().abandon(generation, "the source has lost writes");
            throw e;
        }
    }

    /** Fails if the target cannot hold some value, before the copy has replaced any key of the target. */
    private void checkValuesFit(SnapshotInspector inspector) throws RetryLaterException, InterruptedException {
        BitSet slots = session.slots().get();
        try {
            inspector.requireTargetSupportsAllValues(
                    parts.targetAccess().format(),
                    new ModuleTypeProbe(session.primaries(), parts.selection()),
                    parts.options().allowedLosses,
                    (database, key) -> slots.get(KeySlot.of(key))
                            && parts.selection().selectsSourceKey(DatabaseKey.of(database, key)));
        } catch (IOException e) {
            throw session.spoolReadFailure(generation, e);
        } catch (OperatorNeededException e) {
            throw session.discardSnapshot(generation, e);
        }
    }

    private void checkNoConflicts() throws RetryLaterException, InterruptedException {
        String conflicts = parts.selection().mapping().isIdentity()
                ? null
                : session.reader().findMappingConflicts(parts.selection());
        if (conflicts != null) {
            throw new OperatorNeededException("Sync stopped because " + conflicts + ". " + KeyMapping.CONFLICT_ADVICE);
        }
    }
}
