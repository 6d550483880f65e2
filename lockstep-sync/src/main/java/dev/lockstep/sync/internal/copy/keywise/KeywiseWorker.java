package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.LargeKeyMode;
import dev.lockstep.sync.internal.copy.keywise.KeyCopier.Origin;
import dev.lockstep.sync.internal.transfer.apply.ValueWriter;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.state.ShardRecord;
import dev.lockstep.sync.internal.transfer.target.KeyHashes;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The main loop of one worker of a key-by-key copy, for one session. Confined to one thread.
 *
 * <p>It copies the dirty keys that change feeds report, and runs rounds. A round is <em>requested</em> at the start, after a gap or a
 * flush, and for a catch-up request that the feeds cannot answer. Otherwise rounds are periodic. If the feeds work, these run slowly and
 * only <em>audit</em> the feeds, by checking that every change they find was reported.
 */
final class KeywiseWorker implements AutoCloseable {

    /* Each iteration copies some dirty keys, and then gives the current round equal time, so neither starves. The feeds are opened and the
     * command statistics read before the first round. So if that round's scan misses a key, a client wrote it later, and a feed or the
     * statistics reveal it. */

    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long IDLE_WAIT_MILLIS = 20;

    /** The wait for more dirty keys after a small batch, which saves round trips and repeated reads. */
    private static final long LINGER_MILLIS = 5;

    /** The pace of audit-only rounds, over all workers. */
    private static final long AUDIT_NANOS_PER_KEY = SECOND_NANOS / 1_000;

    private static final long AUDIT_STEP_NANOS = SECOND_NANOS / 10;

    private final KeywiseCopier.SharedState shared;
    private final CopyParts parts;
    private final SourcePrimaries source;
    private final TargetNodes target;
    private final DirtyKeyQueue dirtyKeys;
    private final RoundSchedule rounds = new RoundSchedule();
    private final WorkerPartition partition;
    private final WorkerGroup group;
    private final KeywiseProgress.WorkerProgress progress;
    private final BatchPacer pacer;
    private final ValueReader reader;
    private final ValueWriter writer;
    private final KeyCopier copier;
    private final DirtyKeyCopier dirtyKeyCopier;

    /**
     * Owns the feeds, which fill {@code dirtyKeys}. It grades them in three steps, each of which includes the one before. With
     * {@code areFeedsTrusted} there are feeds, and they have missed nothing. With {@code seesAllChanges}, command statistics also reveal
     * the commands that no feed reports. With {@code provablySeesAllChanges}, the source's settings confirm it.
     */
    private final ChangeTracker changeTracker;

    private final CatchUpRequests catchUpRequests;
    /** Finds the time up to which the target has all writes, which a promotion reports. */
    private final SyncedTimeTracker syncedTime;
    /** The source databases whose keys the target may hold. */
    private final Set<Integer> databases = new TreeSet<>();

    /** The round in progress; null between rounds. */
    private @Nullable ScanRound round;

    private boolean roundWasRequested;
    private boolean roundAuditsFeeds;
    private long roundStartNanos;
    private long lastRoundStartNanos;
    /** The queue's sequence number when a round last made up for a gap or a flush, and so removed the target's stale keys. */
    private long sequenceAtRoundEnd;

    private long lastStepNanos;
    private long lastPollNanos;
    private boolean hasEndedFirstRound;

    KeywiseWorker(
            KeywiseCopier.SharedState shared,
            WorkerGroup group,
            WorkerPartition partition,
            SourcePrimaries source,
            TargetNodes target,
            ChangeDetection detection,
            Set<CompletableFuture<Void>> requests) {
        this.shared = shared;
        this.parts = shared.parts();
        this.source = source;
        this.target = target;
        this.group = group;
        this.partition = partition;
        this.dirtyKeys = partition.dirtyKeys();
        this.progress = shared.progress().forWorker(partition);
        this.pacer = new BatchPacer(
                shared.throttle(),
                parts.options().keysPerSecond > 0 || parts.options().bytesPerSecond > 0,
                source.maxRtt().max(target.roundTripTime()));
        this.reader = new ValueReader(source);
        SilentlyChangingKeys silentKeys =
                new SilentlyChangingKeys(partition.fractionOf(shared.heapBytes() / 32), KeyHashes.newHasher());

        this.writer = parts.newValueWriter(target);
        this.copier = new KeyCopier(reader, writer, shared, partition, silentKeys, pacer);
        this.dirtyKeyCopier = new DirtyKeyCopier(source, copier, shared, dirtyKeys, databases);

        this.changeTracker =
                new ChangeTracker(source, detection, shared.source(), partition, silentKeys, rounds, databases);
        this.catchUpRequests = new CatchUpRequests(requests, rounds, dirtyKeys, group::onWorkerCaughtUp);
        this.syncedTime = new SyncedTimeTracker(dirtyKeys, nanos -> group.onWorkerSynced(dirtyKeys, nanos));
    }

    /** Runs before each iteration, in addition to the checks of the worker's own connections. */
    interface HealthCheck {
        void run(long nowNanos) throws RetryLaterException;
    }

    /** Ends only by an exception. */
    void run(HealthCheck check) throws RetryLaterException, InterruptedException {
        if (group.wasTargetEmpty()) {
            writer.assumeOnlyOwnValues(); // it need not expect large values that others have written
        }
        distrustFeedsIfMissedChange();
        changeTracker.repairFeeds();
        pollSource();
        lastRoundStartNanos = parts.nowNanos();
        publishProgress();
        while (!Thread.interrupted()) {
            check.run(parts.nowNanos());
            distrustFeedsIfMissedChange();
            runIteration();
        }
        throw new InterruptedException();
    }

    void reportFailure() {
        progress.setPhase(ShardRecord.Phase.DIVERGED, null);
    }

    /** Relies on rounds alone once the feeds have missed a change, for any worker and in any session. */
    private void distrustFeedsIfMissedChange() {
        if (shared.feedsMissedChange().get()) {
            changeTracker.distrustFeeds();
        }
    }

    private void runIteration() throws RetryLaterException, InterruptedException {
        long startNanos = parts.nowNanos();
        parts.lease().throwIfLost();
        target.throwIfFailed();
        source.checkConnections();

        queueChanges(startNanos);
        startCatchUpRequests();
        int dirtyCount = dirtyKeyCopier.copyBatch(
                pacer.batchSize(),
                catchUpRequests.isUrgent(),
                rounds.hasCompletedSinceGapOrFlush() ? sequenceAtRoundEnd : Long.MAX_VALUE);
        // Ask again: an urgent request may just have arrived, and its downtime should not include needless round trips.
        boolean urgent = catchUpRequests.isUrgent();
        copyDeferredKeys(urgent);

        // The round gets as much time as this iteration has taken so far.
        long deadlineNanos = parts.nowNanos() + (parts.nowNanos() - startNanos);
        boolean roundCanContinue = advanceRound(urgent);
        while (roundCanContinue && round != null && parts.nowNanos() - deadlineNanos < 0) {
            roundCanContinue = advanceRound(urgent);
        }

        // No key is in flight now, so the queue shows all that the target lacks.
        publishProgress();
        catchUpRequests.completeFulfilled();
        if (rounds.hasCompletedSinceGapOrFlush()) {
            syncedTime.advance(changeTracker.seesAllChanges());
        }
        paceNextIteration(dirtyCount, roundCanContinue);
    }

    /** Keeps the feeds working, and queues the keys that they do not report. */
    private void queueChanges(long nowNanos) throws RetryLaterException, InterruptedException {
        if (nowNanos - lastPollNanos >= SECOND_NANOS) {
            lastPollNanos = nowNanos;
            pollSource();
            boolean answeredLastPing = changeTracker.pingFeeds();
            if (answeredLastPing) {
                syncedTime.onFeedsAnswered(nowNanos);
            }
        }
        changeTracker.repairFeeds();
        // The comparison of a cut-over wants these keys written again, even if they look unchanged.
        for (DatabaseKey key : parts.repairRequests().take(partition.selection()::hasSourceSlot, pacer.batchSize())) {
            copier.forceExpiryRewrite(key);
            dirtyKeys.add(key);
        }
    }

    /** Copies the large keys whose turn has come, both those of the dirty-key queue and those of the round. */
    private void copyDeferredKeys(boolean urgent) throws RetryLaterException, InterruptedException {
        // Both kinds wait for the same cooldown. The round chooses its keys immediately before the queue does: if the
        // cooldown could end in between, a dirty key that changes constantly would take every turn.
        BiPredicate<DatabaseKey, Long> roundMayRead =
                urgent ? (key, bytes) -> true : dirtyKeyCopier.largeKeyAllowance();
        List<DatabaseKey> roundKeys =
                round == null || (urgent && isAuditOnly()) ? List.of() : round.takeDeferred(roundMayRead);
        if (!urgent) { // an urgent batch of dirty keys includes the deferred ones
            dirtyKeyCopier.copyDeferred(pacer.batchSize());
        }
        if (!roundKeys.isEmpty()) {
            handleRoundOutcome(
                    urgent
                            ? copier.copy(roundKeys, Origin.SCAN, LargeKeyMode.READ)
                            : dirtyKeyCopier.copyAndCharge(roundKeys, Origin.SCAN));
        }
    }

    /** Adapts the batch size, and waits if little is left to do. It hardly waits while a catch-up request is open. */
    private void paceNextIteration(int dirtyCount, boolean roundCanContinue) throws InterruptedException {
        boolean hasMoreWork = dirtyCount >= pacer.batchSize() || roundCanContinue;
        pacer.adjustBatchSize(hasMoreWork);
        if (dirtyCount == 0 && !roundCanContinue) {
            dirtyKeys.await(catchUpRequests.areStartedFulfilled() ? IDLE_WAIT_MILLIS : 1);
        } else if (!hasMoreWork && catchUpRequests.areStartedFulfilled()) {
            Thread.sleep(LINGER_MILLIS);
        }
    }

    /** Refreshes slot ownership, and checks the command statistics for changes that feeds omit, including those of functions. */
    private void pollSource() throws RetryLaterException, InterruptedException {
        source.refreshSlots();
        boolean functionsMayHaveChanged = changeTracker.pollCommandStats();
        if (functionsMayHaveChanged) {
            group.functions().copy(partition, source, target);
        }
    }

    /** Starts the new catch-up requests, after making sure that every earlier change is either queued or covered by a requested round. */
    private void startCatchUpRequests() throws RetryLaterException, InterruptedException {
        List<CompletableFuture<Void>> newRequests = catchUpRequests.unstarted();
        if (!newRequests.isEmpty()) {
            changeTracker.awaitNotifications();
            pollSource();
            if (!changeTracker.provablySeesAllChanges()) {
                rounds.request();
            }
            catchUpRequests.start(newRequests);
            catchUpRequests.completeFulfilled(); // so that they do not wait for keys that become dirty from here on
        }
    }

    /** Starts a round if one is due, and copies its next batch of keys. Returns whether another batch should follow at once. */
    private boolean advanceRound(boolean urgent) throws RetryLaterException, InterruptedException {
        long nowNanos = parts.nowNanos();
        beginRoundIfDue(nowNanos, urgent);
        ScanRound current = round;
        boolean auditOnly = isAuditOnly();
        long auditNanosPerKey = AUDIT_NANOS_PER_KEY * group.size();
        boolean isAuditStepDue = !urgent && nowNanos - lastStepNanos >= Math.max(AUDIT_STEP_NANOS, auditNanosPerKey);
        if (current == null || (auditOnly && !isAuditStepDue)) {
            return false;
        }
        long maxKeys = auditOnly
                ? Math.min(pacer.batchSize(), Math.min(SECOND_NANOS, nowNanos - lastStepNanos) / auditNanosPerKey)
                : pacer.batchSize();
        lastStepNanos = nowNanos;
        List<DatabaseKey> keys = current.nextKeys((int) maxKeys);
        keys.forEach(key -> databases.add(key.database()));
        LargeKeyMode mode = hasEndedFirstRound && !urgent ? LargeKeyMode.DEFER : LargeKeyMode.READ;
        KeyCopier.Outcome outcome = copier.copy(keys, Origin.SCAN, mode);
        if (roundAuditsFeeds || changeTracker.areFeedsTrusted()) {
            current.defer(outcome.deferred());
        } else { // only rounds find changes, so a round that waited for large keys would make all keys lag
            outcome.deferred().forEach((key, bytes) -> dirtyKeys.deferSuspected(key, bytes, lastRoundStartNanos));
        }
        handleRoundOutcome(outcome);
        if (current.isDone()) {
            // The round misses a key that is renamed or flushed meanwhile. Learn of such changes before it counts as
            // done.
            changeTracker.awaitNotifications();
            pollSource();
            endRound(current.checkVisitedAllKeys(changeTracker.areFeedsTrusted()));
        }
        return !auditOnly && !current.isWaitingForDeferred();
    }

    private boolean isAuditOnly() {
        return !roundWasRequested && changeTracker.seesAllChanges();
    }

    /** Queues the keys that the round could not read for a retry, and audits the feeds against the changes that it found. */
    private void handleRoundOutcome(KeyCopier.Outcome outcome) throws RetryLaterException, InterruptedException {
        outcome.unread().forEach(key -> dirtyKeys.postpone(key, null));
        auditFeeds(outcome.changed());
    }

    private void beginRoundIfDue(long nowNanos, boolean urgent) throws RetryLaterException, InterruptedException {
        if (round != null && !roundWasRequested && rounds.hasOpenRequest()) {
            round = null; // abandon the periodic round, since only a round that begins after a request fulfils it
        }
        long intervalNanos =
                changeTracker.areFeedsTrusted() ? parts.options().checkInterval.toNanos() : SECOND_NANOS;
        if (round == null && (!urgent || rounds.hasOpenRequest()) && rounds.isDue(nowNanos, intervalNanos)) {
            beginRound();
        }
    }

    private void beginRound() throws RetryLaterException, InterruptedException {
        // Disconnect the primaries that no longer own or import any of this worker's slots.
        if (!source.unneeded().isEmpty()) {
            changeTracker.awaitNotifications(); // from the primaries that are about to be disconnected
            pollSource();
            source.unneeded().forEach(source::disconnect);
            changeTracker.repairFeeds();
        }
        roundWasRequested = rounds.hasOpenRequest();
        roundAuditsFeeds = changeTracker.canAuditFeeds(); // false if a gap or a flush could explain a missed change
        roundStartNanos = parts.nowNanos();
        rounds.onRoundStart();
        group.functions().copy(partition, source, target);
        boolean followsGapOrFlush = !rounds.hasCompletedSinceGapOrFlush();
        round = new ScanRound(source, reader, target, partition.selection(), pacer, databases, followsGapOrFlush);
    }

    /**
     * Checks that the feeds have reported the changes that a round has just found, and stops trusting the feeds if not. A reported key is
     * recognized by being in the dirty-key queue, so no key may have been taken from the queue since the round's read.
     */
    private void auditFeeds(List<DatabaseKey> changed) throws RetryLaterException, InterruptedException {
        if (!roundAuditsFeeds || changed.stream().allMatch(dirtyKeys::contains)) {
            return;
        }
        changeTracker.awaitNotifications();
        pollSource();
        Optional<DatabaseKey> unreported =
                changed.stream().filter(key -> !dirtyKeys.contains(key)).findFirst();
        changeTracker.repairFeeds(); // the dirty-key queue may just have overflowed
        roundAuditsFeeds = changeTracker.canAuditFeeds();
        if (roundAuditsFeeds && unreported.isPresent()) {
            roundAuditsFeeds = false;
            if (changeTracker.areFeedsTrusted() && !shared.feedsMissedChange().getAndSet(true)) {
                shared.progress().warnUnreportedChange(unreported.get());
            }
            changeTracker.distrustFeeds();
        }
    }

    private void endRound(boolean visitedAllKeys) throws RetryLaterException, InterruptedException {
        round = null;
        lastRoundStartNanos = roundStartNanos;
        boolean followedGapOrFlush = !rounds.hasCompletedSinceGapOrFlush();
        rounds.onRoundEnd(visitedAllKeys, parts.nowNanos());
        if (followedGapOrFlush) {
            sequenceAtRoundEnd = dirtyKeys.latestSequence();
        }
        if (visitedAllKeys && roundAuditsFeeds && changeTracker.canAuditFeeds()) {
            changeTracker.onAuditPassed();
        }
        if (visitedAllKeys) {
            writer.assumeOnlyOwnValues();
            syncedTime.onRoundCompleted(roundStartNanos);
        }
        if (!hasEndedFirstRound) {
            group.onFirstRoundDone(target);
            hasEndedFirstRound = true;
        }
    }

    private void publishProgress() {
        ShardRecord.Phase phaseIfBehind = group.hasBeenLive() ? ShardRecord.Phase.CATCH_UP : ShardRecord.Phase.COPY;
        changeTracker.publishTo(progress);
        // Without trusted feeds, the target is only as recent as the start of the last finished round, so the lag
        // counts from then.
        progress.setPhase(
                rounds.hasEndedSinceGapOrFlush() ? ShardRecord.Phase.LIVE : phaseIfBehind,
                changeTracker.areFeedsTrusted() ? null : lastRoundStartNanos);
        if (rounds.hasEndedSinceGapOrFlush()) {
            dirtyKeys.onCaughtUp();
        }
    }

    /** Closes its connections too. */
    @Override
    public void close() {
        try (source;
                target) {
            changeTracker.close();
        }
    }
}
