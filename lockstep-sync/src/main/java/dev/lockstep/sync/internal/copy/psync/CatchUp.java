package dev.lockstep.sync.internal.copy.psync;

import dev.lockstep.format.internal.command.CommandExpiry;
import dev.lockstep.format.internal.command.ReplicatedCommand;
import dev.lockstep.format.internal.command.ReplicationUnit;
import dev.lockstep.format.internal.command.RespCommand;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.copy.psync.LiveDecision.Stage;
import dev.lockstep.sync.internal.copy.psync.LiveDecision.Step;
import dev.lockstep.sync.internal.transfer.apply.ApplyPlanner;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.source.PrimaryTimeline;
import dev.lockstep.sync.internal.transfer.spool.Generation;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.target.ExpiryGrace;
import dev.lockstep.sync.internal.transfer.target.MemoryBudget;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.time.Duration;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings the copy of one source shard from lagging to live, by running the steps that {@link LiveDecision} chooses. Confined to one thread.
 *
 * <p>While a copy lags (stage DELAYING), it adds grace to expiry times. Once it has caught up, a restore task writes the true times, page
 * by page (RESTORING). Then the suspect keys are copied again (REPAIRING), and the copy is LIVE until it lags again. The restore task also
 * runs during DELAYING if the source seems gone, since the target may have to replace it.
 *
 * <p>The phase in the record is CATCH_UP after a full copy, BEHIND if some keys may have grace, or LIVE.
 */
final class CatchUp {
    private static final Logger LOG = LoggerFactory.getLogger(CatchUp.class);
    /** Beyond this many keys with grace, removing it takes a scan of the target. */
    private static final int MAX_LISTED_KEYS = 100_000;

    private static final long KEEP_EXPIRY = -1;

    /** After so long without a write or a reply the source may be gone for good, and the target must be fit to replace it. */
    private static final Duration SOURCE_SILENCE = Duration.ofSeconds(5);

    /** Work that is done page by page, so that the stream's new expiry times need not wait for its end. */
    private interface PagedTask {
        /** Does the next page; false if it was the last. */
        boolean runNextPage() throws RetryLaterException, InterruptedException;
    }

    private final ShardRecordWriter recordWriter;
    /** Rewrites the stream's commands for the target. While {@code delayExpiry} is on, it adds grace to their expiry times. */
    private final ApplyPlanner planner;

    /** Must learn each expiry time that is restored. */
    private final LateWriteDetector lateWrites;
    /** A list of the shard's expiring keys, started by the full copy, which saves a scan of the target. Closing it discards the list. */
    private final ExpiringKeys expiringKeys;

    private final CopySession session;
    private final Generation generation;
    /** Null if the source is not a cluster. */
    private final @Nullable SlotMigrationCoordinator migrations;

    private final TargetAccess targetAccess;
    private final Clocks clocks;
    private final Consumer<String> warnings;
    /** When the copy fell behind; null after a full copy. */
    private @Nullable Long behindSinceNanos;
    /** The destinations of RENAME, COPY and MOVE since the last page. They may have inherited grace after the restore task passed them. */
    private final Set<DatabaseKey> renamedKeys = new HashSet<>();

    /** The keys that may have grace; null if any key may. */
    private @Nullable Set<DatabaseKey> keysWithGrace;

    /** The migrating slots whose keys keep their grace: restoring a time there could undo a write of the importing shard's copy. */
    private final BitSet skippedSlots = new BitSet();

    private long lastWriteNanos;
    private boolean hasRestoredWhileSilent;
    private boolean hasWarnedOfRepairs;
    private @Nullable PagedTask restoreTask;
    private Stage stage = Stage.DELAYING;

    CatchUp(
            ShardRecordWriter recordWriter,
            ApplyPlanner planner,
            LateWriteDetector lateWrites,
            ExpiringKeys expiringKeys,
            CopySession session,
            Generation generation,
            @Nullable SlotMigrationCoordinator migrations) {
        this.migrations = migrations;
        this.session = session;
        this.recordWriter = recordWriter;
        this.planner = planner;
        this.lateWrites = lateWrites;
        this.expiringKeys = expiringKeys;
        this.generation = generation;
        this.targetAccess = session.parts().targetAccess();
        this.clocks = session.parts().clocks();
        this.warnings = session.parts().warnings();
        this.lastWriteNanos = clocks.nowNanos();
        if (recordWriter.phase() == ShardRecord.Phase.CATCH_UP) {
            planner.delayExpiry(true); // every time since the full copy has grace
        } else { // it is unknown how long nothing was applied, and which expiry times earlier sessions have written
            keysWithGrace = recordWriter.isLive() ? new HashSet<>() : null;
            lateWrites.invalidate();
            fallBehind();
        }
    }

    private void fallBehind() {
        planner.delayExpiry(true);
        transitionTo(Stage.DELAYING);
        restoreTask = null;
        behindSinceNanos = clocks.nowNanos();
    }

    /** Notes which keys a batch may give grace. Call it with each batch that has units, before it is queued for the target. */
    void inspect(List<ReplicationUnit> units) throws RetryLaterException, InterruptedException {
        expiringKeys.addFromStream(units);
        boolean isGraceRemoved = LiveDecision.mayRepair(stage);
        if (isGraceRemoved || units.stream().allMatch(ReplicationUnit::isEmpty)) {
            return;
        }
        beforeWrite();
        for (ReplicationUnit unit : units) {
            for (int i = 0; i < unit.commandCount(); i++) {
                trackGrace(unit.command(i), unit.database(i));
            }
        }
    }

    /** Returns the expiry time to write with a repaired value, and tracks it. A negative time stands for none. */
    long prepareRepair(DatabaseKey key, long expireAtMillis) throws RetryLaterException, InterruptedException {
        long millis = expireAtMillis;
        if (millis >= 0 && planner.delaysExpiry()) {
            beforeWrite();
            listWithGrace(key);
            expiringKeys.add(key);
            millis = ExpiryGrace.withGrace(millis);
        }
        lateWrites.expiries().record(key, millis);
        return millis;
    }

    /** Must precede each write that may have grace. It stores the phase BEHIND first, so that a later process removes that grace. */
    private void beforeWrite() throws RetryLaterException, InterruptedException {
        lastWriteNanos = clocks.nowNanos();
        hasRestoredWhileSilent = false;
        if (stage == Stage.DELAYING) {
            restoreTask = null; // the source is back
        }
        if (recordWriter.isLive() && planner.delaysExpiry()) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND);
        }
    }

    private void listWithGrace(DatabaseKey key) {
        long maxKeys = Math.min(
                MAX_LISTED_KEYS,
                targetAccess.memory().bytesPerShard(MemoryBudget.Use.GRACED_KEYS) / MemoryBudget.LISTED_KEY_BYTES);
        if (keysWithGrace != null && keysWithGrace.add(key) && keysWithGrace.size() > maxKeys) {
            keysWithGrace = null;
        }
    }

    private void trackGrace(RespCommand args, int database) {
        ReplicatedCommand command = ReplicatedCommand.of(args);
        if (command == ReplicatedCommand.SWAPDB) {
            restoreTimesAgain();
        }
        // During RESTORING new times are true, so a key gets grace only from another key, as by RENAME.
        boolean needsKeys = stage == Stage.RESTORING ? CommandExpiry.isTransferredBy(command) : keysWithGrace != null;
        if (!needsKeys) {
            return;
        }
        for (DatabaseKey key : CommandExpiry.keysGivenExpiry(args, database)) {
            if (targetAccess.selection().selectsUserKey(key) && key.database() < targetAccess.databaseCount()) {
                if (stage == Stage.RESTORING) {
                    renamedKeys.add(key);
                }
                listWithGrace(key);
            }
        }
    }

    /**
     * Changes the stage if the stream's status calls for it, and restores one page of expiry times if a restore task is running.
     *
     * @param hasStreamEnded whether a promotion has stopped the stream, and all of it is applied
     */
    void advance(StreamApplier applier, LiveDecision.StreamStatus stream, boolean hasStreamEnded)
            throws RetryLaterException, InterruptedException {
        Step step = LiveDecision.next(stage, stream, hasReachedSource(applier));
        if (step == Step.FALL_BEHIND) {
            applier.applyQueued(); // the commands that were planned with true times go first
            fallBehind();
        } else if (step == Step.RESTORE_TIMES) {
            planner.delayExpiry(false);
            restoreTask = newRestoreTask();
            transitionTo(Stage.RESTORING);
        } else if (restoreTask == null && isSourceGoneWithGraceLeft(hasStreamEnded)) {
            restoreTask = newRestoreTask();
        }
        if (restoreTask != null) {
            applier.applyQueued();
            restoreNextPage(restoreTask);
        }
        if (isAwaitingMigrations()) {
            tryFinishRestoring();
        }
    }

    private void restoreNextPage(PagedTask task) throws RetryLaterException, InterruptedException {
        boolean hasMore = task.runNextPage();
        newGraceRemoval(renamedKeys).run();
        renamedKeys.clear();
        if (!hasMore) {
            restoreTask = null;
            expiringKeys.close();
            if (stage != Stage.RESTORING) {
                onRestoredWhileSilent();
            }
        }
    }

    /** Whether the restore task of stage RESTORING is done, so that only the skipped slots may still have grace. */
    boolean isAwaitingMigrations() {
        return stage == Stage.RESTORING && restoreTask == null;
    }

    /** Enters REPAIRING once other shards' copies have taken over all skipped slots, and with them the removal of their grace. */
    private void tryFinishRestoring() {
        renamedKeys.clear(); // a renamed key stays in its slot, so only skipped slots can have got grace
        if (!hasSkippedSlots()) {
            keysWithGrace = new HashSet<>();
            transitionTo(Stage.REPAIRING);
        } else if (skippedSlots.stream().anyMatch(Objects.requireNonNull(migrations)::isOnlyWriterOf)) {
            restoreTimesAgain(); // a migration was called off
        }
    }

    private boolean hasSkippedSlots() {
        return migrations != null && !skippedSlots.stream().allMatch(migrations::hasHandedOver);
    }

    private void onRestoredWhileSilent() throws RetryLaterException, InterruptedException {
        hasRestoredWhileSilent = true;
        // A list has all keys with grace. In a cluster a scan may have missed those of a slot that is being imported.
        if ((keysWithGrace != null || session.slots().get().equals(SlotSets.all())) && !hasSkippedSlots()) {
            keysWithGrace = new HashSet<>();
            recordWriter.writePhase(ShardRecord.Phase.LIVE); // spares a promotion its scan
        }
        LOG.warn(
                "Source shard {} has stopped sending data. Sync had temporarily extended TTLs on the target"
                        + " while catching up, and has now restored their original values",
                session.shardNumber());
    }

    /** Restarts the restoring of true expiry times, because a slot migration or a SWAPDB has moved keys with grace. */
    void restoreTimesAgain() {
        keysWithGrace = null;
        hasRestoredWhileSilent = false;
        expiringKeys.close();
        transitionTo(Stage.DELAYING);
        restoreTask = null;
    }

    /** Handles keys that another shard's copy has written: they may lack grace, and their expiry times are unknown. */
    void onKeysInherited() throws RetryLaterException, InterruptedException {
        expiringKeys.close();
        lateWrites.invalidate();
        if (recordWriter.phase() == ShardRecord.Phase.CATCH_UP) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND);
            fallBehind();
        }
    }

    /** Call it while keys await a repair that cannot be made now. Warns if the source may be gone for good. */
    void onRepairsPostponed(int keyCount) {
        boolean isSilent = isSourceSilent();
        if (isSilent && !hasWarnedOfRepairs) {
            warnings.accept("Source shard " + session.progress().shard()
                    + " is not responding, so sync cannot re-read keys that may be missing or incomplete on"
                    + " the target (" + keyCount
                    + " in total). List them on the target with SMEMBERS '"
                    + targetAccess.metadataKeys().suspectKeysKey() + "'");
        }
        hasWarnedOfRepairs = isSilent;
    }

    private boolean isSourceSilent() {
        return session.source().timeline().silenceMillis() > SOURCE_SILENCE.toMillis();
    }

    private boolean isSourceGoneWithGraceLeft(boolean hasStreamEnded) {
        return stage == Stage.DELAYING
                && recordWriter.phase() == ShardRecord.Phase.BEHIND
                && !hasRestoredWhileSilent
                && (hasStreamEnded
                        || (clocks.nowNanos() - lastWriteNanos > SOURCE_SILENCE.toNanos() && isSourceSilent()));
    }

    /** Whether the copy has applied all that the primary had at a poll after the copy fell behind. A full copy needs no such proof. */
    private boolean hasReachedSource(StreamApplier applier) {
        PrimaryTimeline.Sample reached = session.source().timeline().lastSampleUpTo(applier.appliedOffset());
        return behindSinceNanos == null
                || (reached != null
                        && reached.sentNanos() - behindSinceNanos >= 0
                        && reached.position().replicationId().equals(generation.replicationId()));
    }

    /** The cheapest task that removes all grace: over the keys known to have it, else over all expiring keys, else a scan of the target. */
    private PagedTask newRestoreTask() throws RetryLaterException, InterruptedException {
        skippedSlots.clear();
        if (keysWithGrace != null) {
            return newGraceRemoval(keysWithGrace)::runNextPage;
        }
        if (recordWriter.phase() != ShardRecord.Phase.BEHIND) {
            recordWriter.writePhase(ShardRecord.Phase.BEHIND);
        }
        return expiringKeys.isComplete() ? new ListedKeysTask() : newScanTask();
    }

    private PagedTask newScanTask() throws RetryLaterException, InterruptedException {
        LOG.debug("Scanning the target for keys with a TTL (source shard {})", session.shardNumber());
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

    /** Returns a key's true expiry time, or {@link #KEEP_EXPIRY}. Also passes the true time to {@code lateWrites}. */
    private long restoredExpiryMillis(int database, byte[] key, long expireAtMillis) {
        if (expireAtMillis >= 0) { // a missing key keeps the time at which it expired
            lateWrites.expiries().record(DatabaseKey.of(database, key), ExpiryGrace.withoutGrace(expireAtMillis));
        }
        long restoredMillis = TargetSweep.withoutGrace(database, key, expireAtMillis);
        if (restoredMillis >= 0 && migrations != null) {
            int slot = targetAccess.selection().sourceSlot(key);
            if (!migrations.isOnlyWriterOf(slot)) {
                skippedSlots.set(slot);
                return KEEP_EXPIRY;
            }
        }
        return restoredMillis;
    }

    /** Whether the copy may block until more of the stream arrives, because it has no pages to restore. */
    boolean mayWaitForStream() {
        return restoreTask == null;
    }

    /** Whether expiry times are being restored from a list of keys, which is quicker than the scan of a promotion. */
    boolean isRestoringKnownKeys() {
        return restoreTask != null && keysWithGrace != null;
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
            LOG.debug("Catch-up stage of source shard {} changed from {} to {}", session.shardNumber(), stage, next);
        }
        stage = next;
    }
}
