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
 * Verifies during a cut-over that the target equals the source, in the slots that this process copies. It also tells whether the target has
 * caught up, which the final comparison requires. Confined to one thread.
 *
 * <p>While writes continue, call {@link #compareEarly}, {@link #converge}, and repeatedly {@link #refresh}. Once they have stopped, call
 * {@link #requestCatchUp}, wait until {@link #describeBacklog} returns null, and call {@link #compareRemaining}. A {@link Proof} compares
 * the keys. Only an {@link IncrementalProof} can do so early.
 */
final class CutOverComparison implements AutoCloseable {

    private final ControlledCopy copy;
    private final SourceCopier copier;
    private final CopyParts parts;
    private final WriteStopMode stopMode;
    private final Proof proof;
    private final Consumer<String> progress;

    private int earlyAttempts;
    private IncrementalProof.@Nullable Comparison earlyComparison;

    /** The copy's failure count and the source's replication IDs when the early comparison began; null if there is no early comparison. */
    private @Nullable Baseline baseline;

    /** The copy's failure count when the first key was compared, be it early or not. */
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

    /** Runs the first pass of the early comparison. Returns false if keys can be compared only after writes have stopped. */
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
        earlyAttempts++;
        progress.accept("Comparing source and target while writes continue ...");
        earlyComparison.compareAll();
        copy.awaitInSync(progress);
        return true;
    }

    /** Follows {@link #compareEarly}: compares the keys that have changed until few are left, and returns the cut-over's next step. */
    Step converge() throws InterruptedException {
        boolean pausesWrites = stopMode == WriteStopMode.PAUSE;
        boolean mayBeEqual = Objects.requireNonNull(earlyComparison).converge(pausesWrites);
        return afterEarlyComparison(mayBeEqual, invalidationReason());
    }

    /**
     * In mode STOPPED there is no downtime left to save. In mode ASK, a key-by-key copy without change feeds is left out too: it lags by a
     * whole scan, so the comparison would hardly converge.
     */
    private boolean canCompareEarly() {
        return stopMode == WriteStopMode.PAUSE || (stopMode == WriteStopMode.ASK && !lacksChangeFeed());
    }

    private boolean lacksChangeFeed() {
        return copier instanceof KeywiseCopier keywise && keywise.changeDetection() == ChangeDetection.Kind.NONE;
    }

    boolean hasComparedEarly() {
        return baseline != null;
    }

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

    /** Returns the cut-over's next step. If that is to repeat an invalid early comparison, first discards it and lets the copy catch up. */
    private Step afterEarlyComparison(boolean mayBeEqual, @Nullable String invalidationReason)
            throws InterruptedException {
        Step next = CutOverDecision.afterEarlyComparison(stopMode, earlyAttempts, mayBeEqual, invalidationReason);
        if (next == Step.COMPARE_EARLY) {
            progress.accept("Restarting the comparison, because " + invalidationReason + ".");
            closeComparison();
            copy.awaitInSync(progress);
        }
        return next;
    }

    /** Discards an early comparison that has become invalid, and returns COMPARE_EARLY to repeat it. Throws after too many attempts. */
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

    /** Keeps the positions of the shards that this process copies from. Its progress lists them all, even before they have begun. */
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

    /** Shows the user what {@link #compareRemaining} has found. Without an early comparison, the proof has done so itself. */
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
