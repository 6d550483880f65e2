package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.transfer.proof.IncrementalProof;
import dev.lockstep.sync.internal.transfer.proof.KeyChangeNotifier;
import dev.lockstep.sync.internal.transfer.proof.RepairRequests;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.verify.run.ComparisonRound;
import dev.lockstep.sync.internal.verify.run.VerifyRun;
import dev.lockstep.sync.internal.verify.run.VerifySettings;
import dev.lockstep.sync.internal.verify.side.BackgroundTasks;
import dev.lockstep.sync.internal.verify.side.SideInspector;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The comparison before a cut-over. It stays up to date while both sides change, by comparing each changed key again, so that writes are
 * paused only for the last few.
 */
final class LiveComparison implements IncrementalProof.Comparison, KeyChangeNotifier.Listener {
    /* A key becomes dirty when the source or the target reports a change of it. A round takes the dirty keys, reads them on both sides, and
     * marks the keys that differ as dirty again. So a key that is not dirty was found equal after its last reported change. The copy lags,
     * so a difference is final only while writes are paused. The cut-over calls these steps in order:
     *
     *     compareAll        one full scan, with rounds in the background
     *     converge          rounds until few dirty keys are left; compareChanged runs a single one
     *     verifyRemaining   the last round, with writes paused
     *
     * If changes may have gone unreported, tracking is lost. Each step then ends early, and the caller sees trackingLostReason(). */

    private static final long MAX_DIRTY_KEY_BYTES =
            Math.min(256L << 20, Runtime.getRuntime().maxMemory() / 8);
    /** The wait between two rounds during the first scan. Without it, a key that always changes would be read without end. */
    private static final long ROUND_INTERVAL_MILLIS = 250;
    /** Background rounds skip large keys for this multiple of the duration of the round that last read them. */
    private static final int LARGE_KEY_COOLDOWN_FACTOR = 20;
    /** How long a differing key is rechecked in the last round. It is short, because writes are paused and the copy has caught up. */
    private static final Duration PAUSED_SETTLE_TIMEOUT = Duration.ofSeconds(1);

    private static final Duration REPAIR_TIMEOUT = Duration.ofSeconds(10);

    private final VerifyRun run;
    private final VerifySettings settings;
    /** Reports each source change that the copy processes, already mapped to the target's database and key name. */
    private final KeyChangeNotifier sourceChanges;

    private final RepairRequests repairRequests;
    /** Finds keys that only expire slightly later in the target, and has the copy transfer (repair) them again. */
    private final LateExpiries lateExpiries;

    private final Consumer<VerifyResult> results;
    private final Consumer<String> progressLines;
    private final ProgressLines progress;
    /** The dirty keys, by their databases and names in the target. It also records that tracking is lost. */
    private final RecheckKeys dirtyKeys;
    /** Adds the keys that change in the target to the dirty keys, using CLIENT TRACKING. */
    private final TargetChanges targetChanges;
    /** The known databases of the target. CLIENT TRACKING names no database, so a key that it reports is compared in all of these. */
    private final Set<Integer> databases = new TreeSet<>();

    /** The keys that were large when a round read them last, as the source names them. */
    private final Set<DatabaseKey> largeKeys = new HashSet<>();

    private final AtomicLong sourceChangeCount = new AtomicLong();
    private long largeCooldownEndNanos;
    private @Nullable VerifyResult lastResult;

    /** Connects to both sides. */
    LiveComparison(
            VerifySettings settings,
            KeyChangeNotifier sourceChanges,
            RepairRequests repairRequests,
            Consumer<VerifyResult> results,
            Consumer<String> progressLines)
            throws InterruptedException {
        this.progress = new ProgressLines(progressLines, this::nowNanos);
        this.settings = settings.withAdditionalListener(progress);
        this.run = VerifyRun.open(this.settings, /* monitorsWrites= */ false);
        this.sourceChanges = sourceChanges;
        this.repairRequests = repairRequests;
        this.lateExpiries = new LateExpiries(repairRequests::add);
        this.results = results;
        this.progressLines = progressLines;
        this.dirtyKeys = new RecheckKeys(key -> settings.sourceName(key) != null, MAX_DIRTY_KEY_BYTES);
        boolean comparesAllKeys = settings.filter().isAll()
                && settings.databases().isEmpty()
                && settings.map().isIdentity();
        this.targetChanges = new TargetChanges(run.target(), dirtyKeys, settings.slotsAtTarget(), comparesAllKeys);
    }

    private boolean isTracking() {
        return dirtyKeys.trackingLostReason() == null;
    }

    private long nowNanos() {
        return run.nowNanos();
    }

    void listen(ServerAccess target) throws RetryLaterException, InterruptedException {
        sourceChanges.addListener(this);
        targetChanges.listen(target);
        databases.addAll(new SideInspector(run.target()).keysByDatabase().keySet());
    }

    @Override
    public void onKeyChanged(int database, byte[] key) {
        sourceChangeCount.incrementAndGet();
        dirtyKeys.add(database, key);
    }

    @Override
    public void onAllKeysChanged() {
        dirtyKeys.markTrackingLost(
                "the source flushed or swapped a database, or ran a command whose keys cannot be determined");
    }

    @Override
    public void compareAll() throws InterruptedException {
        progress.resetInterval();
        CountDownLatch scanned = new CountDownLatch(1);
        Future<?> rounds = run.runInBackground(() -> {
            while (scanned.getCount() > 0) {
                compareChanged();
                scanned.await(ROUND_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            }
        });
        try {
            run.compareAll(this::markDirtyOrAbortScan);
        } catch (SyncException e) {
            if (isTracking()) { // otherwise markDirtyOrAbortScan has ended the scan
                throw e;
            }
        } finally {
            scanned.countDown();
        }
        BackgroundTasks.join(rounds);
    }

    @Override
    public void compareChanged() throws InterruptedException {
        targetChanges.keepAlive();
        boolean skipsLargeKeys = nowNanos() - largeCooldownEndNanos < 0;
        runRound(skipsLargeKeys ? takeSmallDirty() : takeDirty(), _ -> {});
    }

    /** As {@link #takeDirty}, but the large keys stay dirty. */
    private Set<DatabaseKey> takeSmallDirty() throws InterruptedException {
        Set<DatabaseKey> keys = takeDirty();
        for (DatabaseKey key : largeKeys) {
            if (keys.remove(key)) {
                markDirty(key.database(), key.bytes());
            }
        }
        return keys;
    }

    /**
     * Runs rounds without the large keys, as long as each round has over 25% fewer keys than the previous round. This works off the many
     * small keys that changed while large keys were read.
     */
    private void convergeSmallKeys() throws InterruptedException {
        int previousKeyCount = Integer.MAX_VALUE;
        while (!largeKeys.isEmpty() && isTracking()) {
            Set<DatabaseKey> keys = takeSmallDirty();
            runRound(keys, progress::onRound);
            if (keys.size() >= previousKeyCount - previousKeyCount / 4) {
                return;
            }
            previousKeyCount = keys.size();
        }
    }

    private void markDirtyOrAbortScan(int database, List<byte[]> keys) {
        if (!isTracking()) {
            throw new SyncException("The comparison was aborted, because key changes can no longer be tracked");
        }
        keys.forEach(key -> markDirty(database, key));
    }

    /**
     * Runs rounds until they are short enough for a write pause, or stop getting shorter.
     *
     * @param pausesWrites whether Lockstep will pause the source's clients. If so, rounds that stay too long cause an exception. If the
     *     operator stops the writers instead, they cause only a warning.
     * @return false if the two sides are known to differ. True does not prove equality, and is also returned if tracking was lost.
     */
    @Override
    public boolean converge(boolean pausesWrites) throws InterruptedException {
        ConvergencePolicy policy = new ConvergencePolicy();
        convergeSmallKeys();
        while (isTracking()) {
            long startNanos = nowNanos();
            targetChanges.awaitAll(); // until the target has reported all its changes so far
            long reportedBefore = sourceChangeCount.get();
            ComparisonRound round = runRound(takeDirty(), progress::onRound);
            long roundNanos = nowNanos() - startNanos;
            // Keys that expire slightly later in the target are being copied again; wait for that.
            if (!dirtyKeys.hasOverflowed() && lateExpiries.decideWhetherToWait(nowNanos(), REPAIR_TIMEOUT)) {
                progress.onLateExpiries(lateExpiries.requestedCount());
                Thread.sleep(ROUND_INTERVAL_MILLIS);
                continue;
            }
            long changes = sourceChangeCount.get() - reportedBefore;
            ConvergencePolicy.Next next = dirtyKeys.hasOverflowed()
                    ? ConvergencePolicy.Next.GIVE_UP
                    : policy.afterRound(roundNanos, run.roundTripTime(), round.isMostlyLargeKeys());
            if (next == ConvergencePolicy.Next.GIVE_UP) {
                if (reportIfDifferent(round, changes)) {
                    return false;
                }
                if (pausesWrites || dirtyKeys.hasOverflowed()) {
                    throw new SyncException(
                            policy.failureMessage(round, Duration.ofNanos(roundNanos), dirtyKeys.hasOverflowed()));
                }
                progressLines.accept(ConvergencePolicy.warning(round, Duration.ofNanos(roundNanos)));
                break;
            }
            convergeSmallKeys();
            if (next == ConvergencePolicy.Next.PAUSE) {
                break;
            }
        }
        return true;
    }

    /**
     * Finds out whether the rounds stay long because the two sides really differ, and not because keys change quickly. If far more keys
     * differed than changed, it runs a full comparison. If that finds a difference, it reports the result and returns true.
     *
     * @param changes the number of changes that the source reported during the round
     */
    private boolean reportIfDifferent(ComparisonRound round, long changes) throws InterruptedException {
        // Large keys do not count, because a copy without PSYNC (key by key) reports their changes only rarely.
        long unequal = round.unequal().values().stream().mapToLong(List::size).sum()
                - round.largeKeys().size();
        if (unequal > 2 * changes) {
            VerifyResult result = VerifyRun.compare(settings, /* monitorsWrites= */ true);
            if (result.verdict() == VerifyResult.Verdict.DIFFERENT) {
                results.accept(result);
                return true;
            }
        }
        return false;
    }

    @Override
    public @Nullable String trackingLostReason() {
        return dirtyKeys.trackingLostReason();
    }

    @Override
    public boolean verifyRemaining() throws InterruptedException {
        progress.resetInterval();
        Future<List<String>> functions = run.inBackground(run::compareFunctions);
        targetChanges.awaitAll();
        run.clearVerdicts(); // only what differs now counts
        ComparisonRound finalRound = runRound(isTracking() ? takeDirty() : Set.of(), progress::onRound);
        for (Map.Entry<Integer, List<byte[]>> keys : finalRound.unequal().entrySet()) {
            run.recheck(keys.getKey(), keys.getValue(), PAUSED_SETTLE_TIMEOUT);
        }
        String lostReason =
                dirtyKeys.hasOverflowed() ? "more keys changed than fit into memory" : dirtyKeys.trackingLostReason();
        if (lostReason != null) {
            throw new SyncException("The cut-over failed, because key changes could not be tracked: " + lostReason
                    + ". The source accepts writes again, and the sync is unaffected; start the cut-over again");
        }
        lastResult = run.result(BackgroundTasks.join(functions));
        return lastResult.verdict() == VerifyResult.Verdict.EQUAL;
    }

    @Override
    public void report() {
        results.accept(Objects.requireNonNull(lastResult, "The remaining keys have not been compared yet"));
    }

    /** Reads the keys on both sides, marks those that differ as dirty again, and notes which are large or expire late. */
    private ComparisonRound runRound(Set<DatabaseKey> keys, Consumer<ComparisonRound> onProgress)
            throws InterruptedException {
        long startNanos = nowNanos();
        ComparisonRound round = read(keys, onProgress);
        round.unequal().forEach((database, names) -> names.forEach(name -> markDirty(database, name)));
        lateExpiries.onKeysRead(keys, round.lateExpiries());
        largeKeys.removeIf(keys::contains);
        if (largeKeys.addAll(round.largeKeys())) {
            largeCooldownEndNanos = nowNanos() + LARGE_KEY_COOLDOWN_FACTOR * (nowNanos() - startNanos);
        }
        return round;
    }

    /** @param onProgress is called on this thread, at the beginning and several times a second */
    private ComparisonRound read(Set<DatabaseKey> keys, Consumer<ComparisonRound> onProgress)
            throws InterruptedException {
        Map<Integer, List<byte[]>> byDatabase = new TreeMap<>();
        for (DatabaseKey key : keys) {
            byDatabase.computeIfAbsent(key.database(), _ -> new ArrayList<>()).add(key.bytes());
        }
        ComparisonRound round = new ComparisonRound(keys.size());
        BackgroundTasks.join(run.runInBackground(() -> run.read(byDatabase, round)), () -> onProgress.accept(round));
        return round;
    }

    /** Takes the database and name at the source; the dirty keys have the target's. */
    private void markDirty(int database, byte[] key) {
        dirtyKeys.add(settings.map().targetDatabase(database), settings.map().targetName(key));
    }

    /** Removes the dirty keys, and returns them with the source's databases and names. */
    private Set<DatabaseKey> takeDirty() throws InterruptedException {
        Set<DatabaseKey> taken = dirtyKeys.take();
        if (taken.stream().anyMatch(key -> key.database() == RecheckKeys.ANY_DATABASE)) {
            // Query after taking the dirty keys, since one of them may be the first key of its database.
            databases.addAll(new SideInspector(run.target()).keysByDatabase().keySet());
        }
        Set<DatabaseKey> sourceKeys = new HashSet<>();
        for (DatabaseKey key : taken) {
            boolean anywhere = key.database() == RecheckKeys.ANY_DATABASE;
            if (!anywhere) {
                databases.add(key.database());
            }
            byte[] name = Objects.requireNonNull(settings.sourceName(key.bytes()));
            for (int targetDatabase : anywhere ? databases : Set.of(key.database())) {
                settings.sourceDatabases(targetDatabase)
                        .forEach(sourceDatabase -> sourceKeys.add(DatabaseKey.of(sourceDatabase, name)));
            }
        }
        return sourceKeys;
    }

    @Override
    public void close() {
        sourceChanges.removeListener(this);
        repairRequests.clear();
        targetChanges.close();
        run.close();
    }
}
