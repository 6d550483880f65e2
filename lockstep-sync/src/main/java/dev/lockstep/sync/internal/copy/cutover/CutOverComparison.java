package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.internal.copy.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.transfer.proof.IncrementalProof;
import dev.lockstep.sync.internal.transfer.server.ShardNodes;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.topology.Shard;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Verifies during a cut-over that the target equals the source. It covers the slots that this process copies: all, or a part if several
 * members share the copy. Confined to one thread.
 *
 * <p>The keys are compared by a {@link Proof}. If that is an {@link IncrementalProof}, an <em>early</em> comparison checks all keys while
 * writes continue, and tracks the keys that change. Only those remain to be compared once writes have stopped, which keeps the downtime
 * short. A copy failure or a failover invalidates the early comparison.
 */
final class CutOverComparison implements AutoCloseable {

    private final ControlledCopy copy;
    /** Follows the replication streams or, as a {@code KeywiseCopier}, copies changed keys individually ("key by key"). */
    private final SourceCopier copier;

    private final CopyParts parts;
    private final WriteStopMode stopMode;
    private final Proof proof;
    private final Consumer<String> progress;

    private int attempts;
    private IncrementalProof.@Nullable Comparison earlyComparison;

    /** The copy's failure count and the source's replication IDs when the early comparison began; null if there is no early comparison. */
    private @Nullable Baseline baseline;

    private long failureCountAtStart;

    /** Completes when a key-by-key copy has copied its remaining keys. */
    private CompletableFuture<Void> keywiseCatchUp = CompletableFuture.completedFuture(null);

    /** @param progress receives a line for the user at each step */
    CutOverComparison(ControlledCopy copy, WriteStopMode stopMode, Proof proof, Consumer<String> progress) {
        this.copy = copy;
        this.copier = copy.copier();
        this.parts = copy.parts();
        this.stopMode = stopMode;
        this.proof = proof;
        this.progress = progress;
    }

    /** Compares all keys while writes go on. Returns false if they can be compared only after the writes have ended. */
    boolean compareEarly() throws InterruptedException {
        Baseline before = currentBaseline();
        // begin() starts to track the changed keys. It returns null if the target cannot report its changes.
        earlyComparison = canCompareEarly() && proof instanceof IncrementalProof incremental
                ? incremental.begin(
                        parts.changedKeys(),
                        parts.repairRequests(),
                        parts.targetAccess().servers(),
                        progress)
                : null;
        if (earlyComparison == null) {
            baseline = null;
            return false;
        }
        baseline = before;
        attempts++;
        progress.accept("Comparing source and target while writes continue ...");
        earlyComparison.compareAll();
        copy.awaitInSync(progress);
        return true;
    }

    /** Follows {@link #compareEarly}: compares the keys that have changed until few are left, and returns the cut-over's next step. */
    Step converge() throws InterruptedException {
        boolean mayBeEqual = Objects.requireNonNull(earlyComparison).converge(stopMode == WriteStopMode.PAUSE);
        return afterEarlyComparison(mayBeEqual, invalidationReason());
    }

    /**
     * An early comparison is useful if writes are still running: they will be paused (PAUSE), or the operator will be asked to stop them
     * (ASK). A key-by-key copy without change notifications lags by a whole scan, so the comparison would hardly converge.
     */
    private boolean canCompareEarly() {
        return stopMode == WriteStopMode.PAUSE || (stopMode == WriteStopMode.ASK && !lacksChangeFeed());
    }

    private boolean lacksChangeFeed() {
        return copier instanceof KeywiseCopier keywise && keywise.changeDetection() == ChangeDetection.Kind.NONE;
    }

    /** Null unless there is an early comparison. */
    @Nullable
    Baseline baseline() {
        return baseline;
    }

    /** Why the early comparison is invalid; null if it is valid, or there is none. */
    @Nullable
    String invalidationReason() {
        if (earlyComparison == null) {
            return null;
        }
        return currentBaseline().equals(baseline)
                ? earlyComparison.trackingLostReason()
                : "sync was interrupted by a transient failure";
    }

    /**
     * Returns the cut-over's next step: report a difference if {@code mayBeEqual} is false, repeat the early comparison if it is invalid,
     * and otherwise stop the writes. Before a repetition, discards the current comparison and waits for the copy to catch up.
     */
    private Step afterEarlyComparison(boolean mayBeEqual, @Nullable String invalidationReason)
            throws InterruptedException {
        Step next = CutOverDecision.afterEarlyComparison(stopMode, attempts, mayBeEqual, invalidationReason);
        if (next == Step.COMPARE_EARLY) {
            progress.accept("Restarting the comparison, because " + invalidationReason + ".");
            closeComparison();
            copy.awaitInSync(progress);
        }
        return next;
    }

    /** Discards an early comparison that has become invalid, so that it is repeated. Throws after too many attempts. */
    Step discard(@Nullable String invalidationReason) throws InterruptedException {
        return afterEarlyComparison(/* mayBeEqual= */ true, invalidationReason);
    }

    private Baseline currentBaseline() {
        Map<String, String> replicationIds = new HashMap<>();
        for (Shard shard : copy.source().shards()) {
            replicationIds.put(shard.name(), ShardNodes.primaryIdentity(shard));
        }
        return new Baseline(copier.transientFailureCount(), replicationIds);
    }

    /** Translates the shard names in positions read by the leader (member 0), since each process names shards independently. */
    List<PrimaryPosition> withLocalShardNames(List<PrimaryPosition> positions) {
        return positions.stream().map(currentBaseline()::withLocalShardName).toList();
    }

    /** A warning if the application will be down for a time that grows with the data; null if not. */
    @Nullable
    String longDowntimeWarning() {
        if (earlyComparison == null) {
            return (lacksChangeFeed() ? "The source does not report which keys change, so every" : "Every")
                    + " key is compared after the writers have stopped. The application's downtime includes this full"
                    + " comparison.";
        }
        return copier instanceof KeywiseCopier keywise && !keywise.seesAllChanges()
                ? "The source may not send a notification for every change, so sync will rescan all keys after the"
                        + " writers have stopped. The application's downtime includes this full scan."
                : null;
    }

    /** Compares the keys that changed recently. Returns false if the early comparison is invalid. */
    boolean refresh() throws InterruptedException {
        copy.throwIfFailed();
        if (earlyComparison != null && invalidationReason() == null) {
            earlyComparison.compareChanged();
        }
        return invalidationReason() == null;
    }

    /** Makes a key-by-key copy finish its remaining keys. Call it once writes have stopped. */
    void requestCatchUp() {
        cancelCatchUp();
        if (copier instanceof KeywiseCopier keywise) {
            keywiseCatchUp = keywise.requestUrgentCatchUp();
        }
    }

    void cancelCatchUp() {
        keywiseCatchUp.cancel(false);
    }

    /** Describes what the target still needs to reach these source positions; null if it has caught up. */
    @Nullable
    String describeBacklog(List<PrimaryPosition> positions) {
        if (copier instanceof KeywiseCopier) {
            return keywiseCatchUp.state() == Future.State.SUCCESS ? null : "Keys were still waiting to be copied";
        }
        return CutOverDecision.describeBacklog(filterOwnShards(positions), copier.progress());
    }

    /** The numbers under which the target stores the progress records of this process's shards. */
    List<Integer> shardNumbers(List<PrimaryPosition> positions) {
        return filterOwnShards(positions).stream()
                .map(position -> copier.shardNumberOf(position.shard()))
                .toList();
    }

    /**
     * Keeps only the positions of the shards from which this process copies slots. The copier's progress lists all these shards, even
     * before their copy has begun.
     */
    private List<PrimaryPosition> filterOwnShards(List<PrimaryPosition> positions) {
        if (parts.options().member.isOnly()) {
            return positions;
        }
        Set<String> shards =
                copier.progress().stream().map(SyncProgress.Lane::shard).collect(Collectors.toSet());
        return positions.stream()
                .filter(position -> shards.contains(position.shard()))
                .toList();
    }

    /** Returns whether source and target are equal. The target must have caught up. */
    boolean compareRemaining() throws InterruptedException {
        failureCountAtStart = baseline == null ? copier.transientFailureCount() : baseline.failureCount();
        if (earlyComparison != null) {
            return earlyComparison.verifyRemaining();
        }
        return proof instanceof IncrementalProof incremental
                ? incremental.verifyAll(progress, parts::nowNanos)
                : proof.holds();
    }

    /** Publishes the result of {@link #compareRemaining}. */
    void publishResult() {
        if (earlyComparison != null) {
            earlyComparison.report();
        }
    }

    /** Whether the copy has had a transient failure since the comparison began. */
    boolean hadCopyFailure() {
        return copier.transientFailureCount() != failureCountAtStart;
    }

    private void closeComparison() {
        if (earlyComparison != null) {
            earlyComparison.close();
            earlyComparison = null;
        }
    }

    @Override
    public void close() {
        cancelCatchUp();
        closeComparison();
    }
}
