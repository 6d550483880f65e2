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
 * The main loop of one worker of a key-by-key copy, from connecting until the next failure. Confined to one thread.
 *
 * <p>It copies the dirty keys that change feeds report, and runs rounds. A round is needed at the start and after a gap. Otherwise, slow
 * rounds only <em>audit</em> the feeds, by checking that every change they find was reported.
 *
 * <p>Repeated reads of large keys are deferred to protect the source. The exception is an <em>urgent</em> catch-up request, whose caller
 * has stopped the source's writes and is waiting for the target.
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
    /** Numbers the rounds, and decides when the next one is due: periodically, on request, or after a gap or a flush of the source. */
    private final RoundSchedule rounds = new RoundSchedule();

    private final WorkerPartition partition;
    private final WorkerGroup group;
    private final KeywiseProgress.WorkerProgress progress;
    /** Applies the user's rate limit, and adapts the batch size. */
    private final BatchPacer pacer;

    private final ValueReader reader;
    private final ValueWriter writer;

    private final KeyCopier copier;
    private final DirtyKeyCopier dirtyKeyCopier;

    /** Owns the feeds, which fill {@code dirtyKeys}, and knows whether they can be trusted to report every change. */
    private final ChangeTracker changeTracker;
    /** The callers that wait until the target has every write made before their request. */
    private final CatchUpRequests catchUpRequests;

    private final SyncedTimeTracker syncedTime;
    /** The source databases whose keys the target may hold. */
    private final Set<Integer> databases = new TreeSet<>();

    /** The round in progress; null between rounds. */
    private @Nullable ScanRound round;
    /** Whether the current round is needed to catch up, as opposed to merely periodic. */
    private boolean roundWasRequested;

    private boolean roundAuditsFeeds;
    private long roundStartNanos;
    private long lastRoundStartNanos;
    /**
     * The dirty-key queue's latest sequence number when the first complete round after the latest gap or flush ended. That round removed
     * the target's stale keys. So a key that is queued later needs a deletion in the target only if this worker has written it.
     */
    private long sequenceAtRoundEnd;

    private long lastStepNanos;
    private long lastPollNanos;
    private boolean distrustsFeeds;

    /** Whether this worker's first round has ended. */
    private boolean live;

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
            writer.assumeOnlyOwnValues();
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
        if (!distrustsFeeds && shared.feedsMissedChange().get()) {
            distrustsFeeds = true;
            if (changeTracker.areFeedsTrusted()) {
                rounds.onGap();
            }
            changeTracker.distrustFeeds();
        }
    }

    private void runIteration() throws RetryLaterException, InterruptedException {
        long startNanos = parts.nowNanos();
        parts.lease().throwIfLost();
        target.throwIfFailed();
        source.checkConnections();

        if (startNanos - lastPollNanos >= SECOND_NANOS) {
            lastPollNanos = startNanos;
            pollSource();
            if (changeTracker.pingFeeds()) {
                syncedTime.onFeedsAnswered(startNanos);
            }
        }
        changeTracker.repairFeeds();
        // Queue the keys that the final comparison of source and target wants copied again, and force a write even if
        // they look unchanged.
        for (DatabaseKey key : parts.repairRequests().take(partition.selection()::hasSourceSlot, pacer.batchSize())) {
            copier.forceExpiryRewrite(key);
            dirtyKeys.add(key);
        }
        startCatchUpRequests();
        int dirtyCount = dirtyKeyCopier.copyBatch(
                pacer.batchSize(),
                catchUpRequests.isUrgent(),
                rounds.hasCompletedSinceGapOrFlush() ? sequenceAtRoundEnd : Long.MAX_VALUE);
        // Check again: an urgent request may just have arrived, and with high latency the rest of the iteration would
        // prolong its downtime by many round trips.
        boolean urgent = catchUpRequests.isUrgent();
        // Reads of large keys share a time budget. The round must choose its keys immediately before the dirty ones:
        // if a cooldown could end in between, a constantly changing key would take every turn.
        BiPredicate<DatabaseKey, Long> roundMayRead =
                urgent ? (key, bytes) -> true : dirtyKeyCopier.largeKeyAllowance();
        List<DatabaseKey> dueLargeKeys =
                round == null || (urgent && isAuditOnly()) ? List.of() : round.takeDeferred(roundMayRead);
        if (!urgent) {
            dirtyKeyCopier.copyDeferred(pacer.batchSize());
        }
        if (!dueLargeKeys.isEmpty()) {
            handleRoundOutcome(
                    urgent
                            ? copier.copy(dueLargeKeys, Origin.SCAN, LargeKeyMode.READ)
                            : dirtyKeyCopier.copyAndCharge(dueLargeKeys, Origin.SCAN));
        }
        // The round gets as much time as this iteration has taken so far.
        long deadlineNanos = parts.nowNanos() + (parts.nowNanos() - startNanos);
        boolean roundCanContinue = advanceRound(urgent);
        while (roundCanContinue && round != null && parts.nowNanos() - deadlineNanos < 0) {
            roundCanContinue = advanceRound(urgent);
        }
        publishProgress();
        catchUpRequests.completeFulfilled();
        if (rounds.hasCompletedSinceGapOrFlush()) {
            syncedTime.advance(changeTracker.seesAllChanges());
        }
        boolean batchWasFull = dirtyCount >= pacer.batchSize();
        pacer.adjustBatchSize(batchWasFull || roundCanContinue);
        if (dirtyCount == 0 && !roundCanContinue) {
            dirtyKeys.await(catchUpRequests.areStartedFulfilled() ? IDLE_WAIT_MILLIS : 1);
        } else if (!batchWasFull && !roundCanContinue && catchUpRequests.areStartedFulfilled()) {
            Thread.sleep(LINGER_MILLIS);
        }
    }

    /**
     * Refreshes slot ownership, and checks the command statistics for changes that feeds omit. Copies the function libraries if the
     * statistics show that they may have changed.
     */
    private void pollSource() throws RetryLaterException, InterruptedException {
        source.refreshSlots();
        if (changeTracker.readCounters()) {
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

    /**
     * Starts a round if one is due, and copies the round's next batch of keys.
     *
     * @param urgent whether an urgent catch-up request is waiting
     * @return whether the next batch should follow at once
     */
    private boolean advanceRound(boolean urgent) throws RetryLaterException, InterruptedException {
        long nowNanos = parts.nowNanos();
        if (round != null && !roundWasRequested && rounds.hasOpenRequest()) {
            round = null; // only a round that begins after a request fulfils it
        }
        long intervalNanos =
                changeTracker.areFeedsTrusted() ? parts.options().checkInterval.toNanos() : SECOND_NANOS;
        if (round == null && (!urgent || rounds.hasOpenRequest()) && rounds.isDue(nowNanos, intervalNanos)) {
            beginRound();
        }
        ScanRound current = round;
        boolean auditOnly = isAuditOnly();
        long auditNanosPerKey = AUDIT_NANOS_PER_KEY * group.size();
        // An audit-only round pauses during an urgent request, and is otherwise limited to AUDIT_NANOS_PER_KEY.
        if (current == null
                || (auditOnly && (urgent || nowNanos - lastStepNanos < Math.max(AUDIT_STEP_NANOS, auditNanosPerKey)))) {
            return false;
        }
        long maxKeys = auditOnly
                ? Math.min(pacer.batchSize(), Math.min(SECOND_NANOS, nowNanos - lastStepNanos) / auditNanosPerKey)
                : pacer.batchSize();
        lastStepNanos = nowNanos;
        List<DatabaseKey> keys = current.nextKeys((int) maxKeys);
        keys.forEach(key -> databases.add(key.database()));
        LargeKeyMode mode = live && !urgent ? LargeKeyMode.DEFER : LargeKeyMode.READ;
        KeyCopier.Outcome outcome = copier.copy(keys, Origin.SCAN, mode);
        if (roundAuditsFeeds || changeTracker.areFeedsTrusted()) {
            current.defer(outcome.deferred());
        } else { // without trusted feeds all keys lag by a round, so it must not wait for large keys
            outcome.deferred().forEach((key, bytes) -> dirtyKeys.deferSuspected(key, bytes, lastRoundStartNanos));
        }
        handleRoundOutcome(outcome);
        if (current.isDone()) {
            // The round misses a key that is renamed or flushed meanwhile, so callers must wait for that too.
            changeTracker.awaitNotifications();
            pollSource();
            endRound(current.visitedAllKeys(changeTracker.areFeedsTrusted()));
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

    private void beginRound() throws RetryLaterException, InterruptedException {
        // Disconnect the primaries that no longer own or import any of this worker's slots.
        if (!source.unneeded().isEmpty()) {
            changeTracker.awaitNotifications(); // from the primaries that are about to be disconnected
            pollSource();
            source.unneeded().forEach(source::disconnect);
            changeTracker.repairFeeds();
        }
        roundWasRequested = rounds.hasOpenRequest();
        roundAuditsFeeds = changeTracker.canAuditFeeds();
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
            if (changeTracker.areFeedsTrusted()) {
                if (!shared.feedsMissedChange().getAndSet(true)) {
                    shared.progress().warnUnreportedChange(unreported.get());
                }
                rounds.onGap();
            }
            changeTracker.distrustFeeds();
        }
    }

    private void endRound(boolean visitedAllKeys) throws RetryLaterException, InterruptedException {
        round = null;
        lastRoundStartNanos = roundStartNanos;
        boolean hadCompleted = rounds.hasCompletedSinceGapOrFlush();
        rounds.onRoundEnd(visitedAllKeys, parts.nowNanos());
        if (!hadCompleted) {
            sequenceAtRoundEnd = dirtyKeys.latestSequence();
        }
        if (visitedAllKeys && roundAuditsFeeds && changeTracker.canAuditFeeds()) {
            changeTracker.trustFeeds();
        }
        if (visitedAllKeys) {
            writer.assumeOnlyOwnValues();
            syncedTime.onRoundCompleted(roundStartNanos);
        }
        if (!live) {
            group.onFirstRoundDone(target);
            live = true;
        }
    }

    private void publishProgress() {
        ShardRecord.Phase phaseIfBehind = group.hasBeenLive() ? ShardRecord.Phase.CATCH_UP : ShardRecord.Phase.COPY;
        changeTracker.publishTo(progress);
        // Without trusted feeds, the target is only as recent as the start of the last finished round, so the lag
        // counts from then.
        progress.setPhase(
                rounds.isCaughtUp() ? ShardRecord.Phase.LIVE : phaseIfBehind,
                changeTracker.areFeedsTrusted() ? null : lastRoundStartNanos);
        if (rounds.isCaughtUp()) {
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
