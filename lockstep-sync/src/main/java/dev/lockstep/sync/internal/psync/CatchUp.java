package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.apply.ApplyPlanner;
import dev.lockstep.sync.internal.command.EffectDecision;
import dev.lockstep.sync.internal.command.ReplicatedCommand;
import dev.lockstep.sync.internal.command.ReplicationUnit;
import dev.lockstep.sync.internal.command.RespCommand;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.psync.LiveDecision.Step;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.ExpiryGrace;
import dev.lockstep.sync.internal.sink.ShardRecord;
import dev.lockstep.sync.internal.sink.TargetSweep;
import dev.lockstep.sync.internal.spool.Generation;
import dev.lockstep.topology.Position;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the copy of one source shard from lagging to live, by running the steps that {@link LiveDecision} chooses. Confined to one thread.
 *
 * <p>While a copy lags (stage DELAYING), it adds a long <em>grace</em> period to expiry times, so that the target does not expire keys that
 * the source has renewed. Once it has caught up, this class restores the true times, page by page (RESTORING). Keys that may have expired
 * too early become <em>suspect</em>, and are copied again (REPAIRING). The copy is then LIVE until it lags again.
 *
 * <p>The stage exists only in memory. The target stores a coarser phase: CATCH_UP after a full copy, BEHIND if some keys may have grace, or
 * LIVE.
 */
final class CatchUp implements StreamApplier.Inspector {
    private static final Logger LOG = LoggerFactory.getLogger(CatchUp.class);
    private static final long SOURCE_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    /**
     * How long early-expiry detection continues during RESTORING. Without a limit, every new expiring key would become suspect throughout
     * the scan of a large target.
     */
    private static final long CHECK_WHILE_RESTORING_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** Work that is done page by page, so that the stream's new expiry times need not wait for its end. */
    private interface PagedTask {
        /** Does the next page; false if it was the last. */
        boolean runNextPage() throws RetryLaterException, InterruptedException;
    }

    /** Stores the phase in the shard's progress record in the target. */
    private final ShardRecordWriter recordWriter;
    /** Rewrites the stream's commands for the target. While {@code delayExpiry} is on, it adds grace to their expiry times. */
    private final ApplyPlanner planner;

    private final SuspectKeys suspectKeys;
    /**
     * On a high-latency link, detects writes that reach the target just after their key expired. For that it must learn every key's expiry
     * time once.
     */
    private final LateWriteDetector lateWrites;
    /** A list of the shard's expiring keys, started by the full copy, which saves a scan of the target. Closing it discards the list. */
    private final ExpiringKeys expiringKeys;

    private final CopySession session;
    /** The shard's snapshot and replication stream, as buffered on disk. */
    private final Generation generation;

    private final CopyContext context;
    /** The offset to reach: the source's offset at the last poll. Long.MAX_VALUE if none is known since the copy fell behind. */
    private long goalOffset = Long.MAX_VALUE;

    private long nextSourcePollNanos;
    private long restoreStartNanos;
    /**
     * The keys used by RENAME, COPY or MOVE since the last page. They may have inherited a time with grace after the restore task passed
     * them.
     */
    private final Set<DatabaseKey> renamedKeys = new HashSet<>();

    /**
     * Finds the keys that expired too early, and lists the keys that get grace. Null while detection is off: after a full copy, and once
     * the true times are restored.
     */
    private @Nullable EarlyExpiryDetector earlyExpiryDetector;

    private @Nullable PagedTask restoreTask;
    private Stage stage = Stage.DELAYING;
    /** Whether keys that {@code earlyExpiryDetector} does not list may have grace. */
    private boolean othersHaveGrace;

    CatchUp(
            ShardRecordWriter recordWriter,
            ApplyPlanner planner,
            SuspectKeys suspectKeys,
            LateWriteDetector lateWrites,
            ExpiringKeys expiringKeys,
            CopySession session,
            Generation generation) {
        this.session = session;
        this.recordWriter = recordWriter;
        this.planner = planner;
        this.suspectKeys = suspectKeys;
        this.lateWrites = lateWrites;
        this.expiringKeys = expiringKeys;
        this.generation = generation;
        this.context = session.context();
        if (recordWriter.phase() == ShardRecord.Phase.CATCH_UP) {
            planner.delayExpiry(true); // every time since the full copy has grace
        } else {
            fallBehind(recordWriter.phase() == ShardRecord.Phase.LIVE);
        }
    }

    private void fallBehind(boolean nothingHasGrace) {
        planner.delayExpiry(true);
        earlyExpiryDetector = new EarlyExpiryDetector(session.primaries(), suspectKeys, context, nothingHasGrace);
        transitionTo(Stage.DELAYING);
        restoreTask = null;
        goalOffset = Long.MAX_VALUE;
        nextSourcePollNanos = context.nowNanos();
    }

    /** Called with each batch of units (commands or transactions) before it is applied to the target. */
    @Override
    public void inspect(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        expiringKeys.addFromStream(units);
        if (stage == Stage.RESTORING) {
            units.forEach(this::recordRenamedKeys);
        }
        EarlyExpiryDetector detector = earlyExpiryDetector;
        if (detector == null || units.stream().allMatch(ReplicationUnit::isEmpty)) {
            return;
        }
        if (recordWriter.phase() == ShardRecord.Phase.LIVE) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND); // before any time is written with grace
        }
        detector.check(units, planner.delaysExpiry());
    }

    private void recordRenamedKeys(ReplicationUnit unit) {
        for (int i = 0; i < unit.commandCount(); i++) {
            RespCommand args = unit.command(i);
            ReplicatedCommand command = ReplicatedCommand.of(args);
            if (command != null && EarlyExpiryDetector.transfersExpiry(command)) {
                int otherDatabase = EffectDecision.destinationDatabaseOf(command, args);
                for (int keyIndex : command.keyPositions().indexesOrEmpty(args)) {
                    DatabaseKey key =
                            DatabaseKey.of(otherDatabase < 0 ? unit.database(i) : otherDatabase, args.bytes(keyIndex));
                    if (context.selection().selectsUserKey(key) && key.database() < context.databaseCount()) {
                        renamedKeys.add(key);
                    }
                }
            }
        }
    }

    /**
     * Changes the stage if the stream's status calls for it. DELAYING ends when the copy keeps up and has reached the source's polled
     * offset. Any other stage falls back to DELAYING when the lag grows or the stream stops. During RESTORING, each call also restores one
     * page of expiry times.
     */
    void advance(StreamApplier applier, LiveDecision.StreamStatus stream)
            throws RetryLaterException, InterruptedException {
        Step step = LiveDecision.next(stage, stream, hasReachedSource(applier));
        if (step == Step.ASK_SOURCE) {
            pollSourceOffset();
            step = LiveDecision.next(stage, stream, hasReachedSource(applier));
        }
        if (step == Step.FALL_BEHIND) {
            applier.drain(); // the commands that were planned with true times go first
            boolean nothingHasGrace = LiveDecision.mayRepair(stage);
            fallBehind(nothingHasGrace);
        } else if (step == Step.RESTORE_TIMES) {
            planner.delayExpiry(false);
            restoreTask = newRestoreTask();
            transitionTo(Stage.RESTORING);
            restoreStartNanos = context.nowNanos();
        }
        if (restoreTask != null) {
            applier.drain();
            boolean hasMore = restoreTask.runNextPage();
            for (GraceRemoval removal = newGraceRemoval(renamedKeys); removal.runNextPage(); ) {
                // finish all pages before any more of the stream is applied
            }
            renamedKeys.clear();
            if (!hasMore || context.nowNanos() - restoreStartNanos > CHECK_WHILE_RESTORING_NANOS) {
                earlyExpiryDetector = null;
            }
            if (!hasMore) {
                restoreTask = null;
                expiringKeys.close();
                othersHaveGrace = false;
                transitionTo(Stage.REPAIRING);
            }
        }
    }

    /** Restarts the restoring of true expiry times, because a slot migration has brought keys with grace from another shard. */
    void restoreTimesAgain() {
        othersHaveGrace = true;
        expiringKeys.close();
        transitionTo(Stage.DELAYING);
        restoreTask = null;
    }

    /** Handles keys that another shard's copy has written: they may lack grace, and their expiry times are unknown. */
    void onKeysInherited() throws RetryLaterException, InterruptedException {
        expiringKeys.close();
        lateWrites.markUnscanned();
        if (recordWriter.phase() == ShardRecord.Phase.CATCH_UP || lateWrites.needsScan()) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND);
            fallBehind(false);
        }
    }

    private boolean hasReachedSource(StreamApplier applier) {
        return earlyExpiryDetector == null || applier.enqueuedOffset() >= goalOffset;
    }

    private void pollSourceOffset() throws InterruptedException {
        if (context.nowNanos() - nextSourcePollNanos >= 0) {
            // Leave the copy time to reach this offset before the next poll raises the goal.
            nextSourcePollNanos = context.nowNanos()
                    + SOURCE_POLL_NANOS
                    + TimeUnit.MILLISECONDS.toNanos(session.latencies().allowanceMillis());
            try {
                Position source = session.reader().position();
                // history() is the source's replication ID. If that has changed, the source's offset cannot be
                // compared with those of this stream.
                goalOffset = source.history().equals(generation.replicationId()) ? source.offset() : Long.MAX_VALUE;
            } catch (RetryLaterException | OperatorNeededException e) {
                LOG.info("Where the source stands cannot be asked: {}; once more soon", e.getMessage());
            }
        }
    }

    /**
     * Returns the cheapest task that removes all grace: over the keys known to have grace, else over the list of all expiring keys, else a
     * scan of the target. The first does not suffice if the late-write detector needs to see every expiry time.
     */
    private PagedTask newRestoreTask() throws RetryLaterException, InterruptedException {
        Collection<DatabaseKey> withGrace =
                earlyExpiryDetector == null || othersHaveGrace ? null : earlyExpiryDetector.keysWithGrace();
        if (withGrace == null && recordWriter.phase() != ShardRecord.Phase.BEHIND) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND);
        }
        boolean needsScan = lateWrites.needsScan();
        if (withGrace != null && !needsScan) {
            return newGraceRemoval(withGrace)::runNextPage;
        }
        PagedTask task = expiringKeys.isComplete() ? new ListedKeysTask() : newScanTask();
        return () -> {
            boolean hasMore = task.runNextPage();
            if (!hasMore && needsScan) {
                lateWrites.markScanned();
            }
            return hasMore;
        };
    }

    private PagedTask newScanTask() throws RetryLaterException, InterruptedException {
        LOG.debug("Source shard {} scans the target for its keys that expire", session.shardNumber());
        return session.sweep().expiryScan(this::restoredExpiryMillis)::scanNextPage;
    }

    /** Works through the list of expiring keys, and falls back to a scan of the target if that list is discarded meanwhile. */
    private final class ListedKeysTask implements PagedTask {
        private final GraceRemoval listed =
                new GraceRemoval(session.primaries(), expiringKeys.keys(), CatchUp.this::restoredExpiryMillis);
        private @Nullable PagedTask scan;

        @Override
        public boolean runNextPage() throws RetryLaterException, InterruptedException {
            if (expiringKeys.isComplete()) {
                return listed.runNextPage() || !expiringKeys.isComplete();
            }
            if (scan == null) {
                scan = newScanTask();
            }
            return scan.runNextPage();
        }
    }

    private GraceRemoval newGraceRemoval(Collection<DatabaseKey> keys) {
        return new GraceRemoval(session.primaries(), keys, this::restoredExpiryMillis);
    }

    /**
     * Returns a key's true expiry time, or -1 if its time has no grace and stays unchanged. Also passes the true time to
     * {@code lateWrites}.
     */
    private long restoredExpiryMillis(int database, byte[] key, long expireAtMillis) {
        lateWrites.recordExpiry(DatabaseKey.of(database, key), ExpiryGrace.withoutGrace(expireAtMillis));
        return TargetSweep.withoutGrace(database, key, expireAtMillis);
    }

    /** Whether the copy may block until more of the stream arrives, because it has no pages to restore. */
    boolean mayWaitForStream() {
        return stage != Stage.RESTORING;
    }

    boolean isLive() {
        return stage == Stage.LIVE;
    }

    Stage stage() {
        return stage;
    }

    /** Records in the target that the copy is live, unless it is so already. */
    void goLive() throws RetryLaterException, InterruptedException {
        if (recordWriter.phase() != ShardRecord.Phase.LIVE) {
            recordWriter.writePhase(ShardRecord.Phase.LIVE);
        }
        transitionTo(Stage.LIVE);
    }

    private void transitionTo(Stage next) {
        if (next != stage) {
            LOG.debug("Source shard {} changes its catch-up stage from {} to {}", session.shardNumber(), stage, next);
        }
        stage = next;
    }
}
