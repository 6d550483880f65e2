package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ModuleTypeProbe;
import dev.lockstep.sync.internal.apply.SnapshotInspector;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.failure.SourceLostDataException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.KeyHashSet;
import dev.lockstep.sync.internal.key.KeyMapping;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.SourceLossGuard;
import dev.lockstep.sync.internal.sink.SourceProcess;
import dev.lockstep.sync.internal.sink.TargetSweep;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.sync.internal.spool.SnapshotFile;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.KeySlot;
import java.io.IOException;
import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a source shard's snapshot may replace the target's keys, before any of it is applied: the source has not lost its data and is
 * not empty, the target can hold all values, and no two keys are mapped to one. Confined to one thread.
 */
final class SnapshotChecks {

    /** The recorded phases which show that the copy has been live (caught up with the source) before. */
    private static final Set<ShardRecord.Phase> AFTER_LIVE = Set.of(ShardRecord.Phase.LIVE, ShardRecord.Phase.BEHIND);

    private static final long POLL_MILLIS = 20;

    /** A shorter wait is usual, since no two snapshots begin at the same time. */
    private static final long REPORT_WAIT_AFTER_NANOS = TimeUnit.SECONDS.toNanos(5);

    private final CopySession session;
    private final CopyContext context;
    /** The snapshot to check, buffered on disk with the stream that follows it. Abandoning it makes the copy request a new one. */
    private final Generation generation;

    /** Keeps all shards from writing their initial snapshots until every shard has passed these checks. */
    private final SnapshotCheckBarrier barrier;

    SnapshotChecks(CopySession session, Generation generation, SnapshotCheckBarrier barrier) {
        this.barrier = barrier;
        this.session = session;
        this.context = session.context();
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
            SnapshotInspector inspector = new SnapshotInspector(snapshot);
            if (!checkLossUnlessAccepted(stored, inspector) && !context.options().allowsEmptySource) {
                checkSourceHasKeys(inspector);
            }
            checkValuesFit(inspector);
        }
        if (stored != null) { // for a first copy, the checks at startup have covered this
            checkNoConflicts();
        }
        passBarrier();
    }

    private void passBarrier() {
        barrier.onSnapshotChecked(session.shardNumber(), () -> session.source().isCurrent(generation));
    }

    /**
     * Waits until the other shards have been checked too.
     *
     * @param onWaiting during a long wait, repeatedly receives a message that names a pending shard
     */
    void awaitOtherShards(Consumer<Message> onWaiting) throws RetryLaterException, InterruptedException {
        long startNanos = context.nowNanos();
        String reportedShard = "";
        for (List<String> pendingShards = barrier.pollPendingShards();
                !pendingShards.isEmpty();
                pendingShards = barrier.pollPendingShards()) {
            session.checkHealth(generation);
            if (context.nowNanos() - startNanos > REPORT_WAIT_AFTER_NANOS) {
                // Only one is named, since each new text is logged for each shard that waits.
                reportedShard = pendingShards.contains(reportedShard)
                        ? reportedShard
                        : pendingShards.get(pendingShards.size() - 1);
                onWaiting.accept(Message.of("sync.copy.awaiting-checks", reportedShard));
            }
            Thread.sleep(POLL_MILLIS);
        }
        session.checkHealth(generation);
    }

    /**
     * If the copy has been live before, checks that the source has not lost its data since. Returns true if the check was skipped because
     * the user accepts any loss.
     */
    private boolean checkLossUnlessAccepted(@Nullable ShardRecord stored, SnapshotInspector inspector)
            throws RetryLaterException, InterruptedException {
        // The guard throws if the snapshot lacks more than half of the target's keys, and records that loss in the
        // target. It also remembers which server process was the primary when the copy was last live.
        SourceLossGuard guard = session.lossGuard();
        SourceProcess primaryWhenLive = guard.primaryWhenLive(session.shardNumber());
        boolean hasRecordedLoss = guard.hasRecordedLoss();
        boolean wasLive = primaryWhenLive != null || (stored != null && AFTER_LIVE.contains(stored.phase()));
        if (!wasLive && !hasRecordedLoss) {
            return false;
        }
        if (guard.clearLossIfAccepted()) {
            return true;
        }
        if (hasRecordedLoss || !isSameSource(stored, primaryWhenLive)) {
            try {
                guard.check(session.shardNumber(), "a change of replication ID", missingKeyCounter(inspector));
            } catch (SourceLostDataException e) {
                // the source may have its data back at the next start
                session.source().abandon(generation, "the source has lost its data");
                throw e;
            }
        }
        return false;
    }

    /**
     * Whether the snapshot continues the data that was copied before: it has the same replication ID, or comes from the same server
     * process. The second test is needed because a running server gets a new replication ID after repl-backlog-ttl without a replica.
     */
    private boolean isSameSource(@Nullable ShardRecord stored, @Nullable SourceProcess primaryWhenLive)
            throws RetryLaterException, InterruptedException {
        if (stored != null && stored.replicationId().equals(generation.origin().replicationId())) {
            return true;
        }
        if (primaryWhenLive == null || !session.reader().process().isContinuationOf(primaryWhenLive)) {
            return false;
        }
        // The unchanged process proves nothing about a snapshot with another replication ID.
        if (!session.reader().position().replicationId().equals(generation.replicationId())) {
            session.source().abandon(generation, "the replication ID has changed");
            throw new RetryLaterException(Message.of("sync.psync.snapshot-id"));
        }
        return true;
    }

    private SourceLossGuard.SuspectShard missingKeyCounter(SnapshotInspector inspector) {
        return new SourceLossGuard.SuspectShard() {
            @Override
            public TargetSweep.KeyCount countKeys() throws RetryLaterException, InterruptedException {
                KeyHashSet snapshotKeys = context.newBoundedKeySet();
                TargetSweep.KeyCount sum = new TargetSweep.KeyCount(0, 0);
                // If the snapshot's key hashes do not fit into memory, they are processed in partitions. Each pass
                // scans the target, and counts the keys of one partition that the snapshot lacks.
                do {
                    readSnapshot(() -> inspector.forEach((database, key) -> {
                        DatabaseKey atTarget = context.selection().toTargetKey(new DatabaseKey(database, key));
                        snapshotKeys.add(atTarget.database(), atTarget.name());
                    }));
                    TargetSweep.KeyCount part = session.sweep().count(snapshotKeys);
                    sum = new TargetSweep.KeyCount(part.total(), sum.missingAtSource() + part.missingAtSource());
                } while (snapshotKeys.nextPartition());
                return sum;
            }

            @Override
            public String primary() throws RetryLaterException, InterruptedException {
                return session.reader().primary();
            }
        };
    }

    /** An empty source is usually the wrong one, or has lost its data. So it empties the target only if the user asked for that. */
    private void checkSourceHasKeys(SnapshotInspector inspector) throws RetryLaterException, InterruptedException {
        long metadataKeyCount;
        try {
            metadataKeyCount = inspector.countIfOnlyMetadataKeys();
        } catch (IOException e) {
            throw session.spoolReadFailure(generation, e);
        }
        // Negative if the snapshot has keys other than a copy's metadata.
        if (metadataKeyCount < 0 || !session.sweep().hasKeys()) {
            return;
        }
        if (session.reader().keyCount() > metadataKeyCount) {
            session.source().abandon(generation, "the source was empty");
            throw new RetryLaterException(Message.of("sync.source.no-longer-empty"));
        }
        passBarrier(); // an empty shard must not block the other shards
        session.progress().onSourceEmpty();
        throw RetryLaterException.emptySource();
    }

    /** Fails if the target cannot hold some value, before the copy has replaced any key of the target. */
    private void checkValuesFit(SnapshotInspector inspector) throws RetryLaterException, InterruptedException {
        BitSet slots = session.slots().get();
        readSnapshot(() -> inspector.requireTargetSupportsAllValues(
                context.targetFormat(),
                new ModuleTypeProbe(session.primaries(), context.selection()),
                context.allowedLosses(),
                (database, key) -> slots.get(KeySlot.of(key))
                        && context.selection().selectsSourceKey(DatabaseKey.of(database, key))));
    }

    private void checkNoConflicts() throws RetryLaterException, InterruptedException {
        String conflicts = context.selection().mapping().isIdentity()
                ? null
                : session.reader().findMappingConflicts(context.selection());
        if (conflicts != null) {
            throw new OperatorNeededException("Sync stopped because " + conflicts + ". " + KeyMapping.CONFLICT_ADVICE);
        }
    }

    private interface SnapshotRead {
        void run() throws IOException, RetryLaterException, InterruptedException;
    }

    private void readSnapshot(SnapshotRead action) throws RetryLaterException, InterruptedException {
        try {
            action.run();
        } catch (IOException e) {
            throw session.spoolReadFailure(generation, e);
        } catch (OperatorNeededException e) {
            throw session.discardSnapshot(generation, e);
        }
    }
}
