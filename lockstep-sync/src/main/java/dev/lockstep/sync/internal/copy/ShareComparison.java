package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.Proof;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.EarlyProof;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.topology.Shard;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds out for a cut-over whether the target holds the slots that this process copies: all of them, or a member's share. Confined to one
 * thread.
 */
final class ShareComparison implements AutoCloseable {

    private final RunningCopy copy;
    private final SourceCopier copier;
    private final CopyContext context;
    private final WriteStop stop;
    private final Proof proof;
    private final Consumer<String> steps;

    private int comparisons;
    private EarlyProof.@Nullable Comparison comparison;

    /** The state when the early comparison began; null without one. */
    private @Nullable Baseline baseline;

    private long setbacksBefore;

    /** What a copy key by key was asked for. */
    private CompletableFuture<Void> inStep = CompletableFuture.completedFuture(null);

    /** @param steps receives a line for the user at each step */
    ShareComparison(RunningCopy copy, WriteStop stop, Proof proof, Consumer<String> steps) {
        this.copy = copy;
        this.copier = copy.copier();
        this.context = copy.context();
        this.stop = stop;
        this.proof = proof;
        this.steps = steps;
    }

    /** Compares all keys while writes go on. Returns false if they can be compared only after the writes have ended. */
    boolean compareEarly() throws InterruptedException {
        Baseline before = baselineNow();
        EarlyProof.Comparison begun = comparesEarly() && proof instanceof EarlyProof early
                ? early.begin(context.touched(), context.copyAgain(), context.target(), steps)
                : null;
        comparison = begun;
        baseline = begun == null ? null : before;
        if (begun == null) {
            return false;
        }
        comparisons++;
        steps.accept("Comparing while writes go on ...");
        begun.compareAll();
        copy.awaitInStep(steps);
        return true;
    }

    /** Follows {@link #compareEarly}, and compares the keys that have changed until few are left. */
    Step narrow() throws InterruptedException {
        boolean mayBeEqual = Objects.requireNonNull(comparison).narrow(stop == WriteStop.PAUSE);
        return afterEarlyComparison(mayBeEqual, lostTrack());
    }

    /** Without a feed, a copy key by key lags by a whole round. A comparison could then hardly be narrowed. */
    private boolean comparesEarly() {
        return stop == WriteStop.PAUSE || (stop == WriteStop.ASK && !lacksFeed());
    }

    private boolean lacksFeed() {
        return copier instanceof KeywiseCopier keywise && keywise.changeDetection() == ChangeDetection.Kind.NONE;
    }

    /** Null unless there is an early comparison. */
    @Nullable
    Baseline baseline() {
        return baseline;
    }

    /** Why the early comparison is void; null if it is not, or there is none. */
    @Nullable
    String lostTrack() {
        if (comparison == null) {
            return null;
        }
        return baselineNow().equals(baseline) ? comparison.lostTrack() : "a failure interrupted the copy";
    }

    Step afterEarlyComparison(boolean mayBeEqual, @Nullable String lostTrack) throws InterruptedException {
        Step next = CutOverDecision.afterEarlyComparison(stop, comparisons, mayBeEqual, lostTrack);
        if (next == Step.COMPARE_EARLY) {
            steps.accept("The comparison begins again, because " + lostTrack + ".");
            closeComparison();
            copy.awaitInStep(steps);
        }
        return next;
    }

    private Baseline baselineNow() {
        Map<String, String> histories = new HashMap<>();
        for (Shard shard : copy.source().shards()) {
            histories.put(shard.name(), ShardNodes.lineage(shard));
        }
        return new Baseline(copier.setbacks(), histories);
    }

    /** The positions that member 0 has read, under the names that the shards have in this process. */
    List<PausedAt> underOwnNames(List<PausedAt> positions) {
        return positions.stream().map(baselineNow()::underOwnName).toList();
    }

    /** A warning if the application will be down for a time that grows with the data; null if not. */
    @Nullable
    String whyTheStopIsLong() {
        if (comparison == null) {
            return (lacksFeed() ? "The source does not report which keys change, so every" : "Every")
                    + " key is compared after the writers have stopped. The application is down for that long.";
        }
        return copier instanceof KeywiseCopier keywise && !keywise.seesAllChanges()
                ? "The source does not show that it reports every change, so every key is read once more after the"
                        + " writers have stopped. The application is down for that long."
                : null;
    }

    /** Returns false if the early comparison is void. */
    boolean keepUp() throws InterruptedException {
        copy.throwFailure();
        if (comparison != null && lostTrack() == null) {
            comparison.keepUp();
        }
        return lostTrack() == null;
    }

    /** Call it when the writes have ended. */
    void askForTheRest() {
        stopAsking();
        if (copier instanceof KeywiseCopier keywise) {
            inStep = keywise.whenInStep();
        }
    }

    void stopAsking() {
        inStep.cancel(false);
    }

    /** What the target lacks of a source that stands at these positions, as text for the user; null if it has everything. */
    @Nullable
    String lacking(List<PausedAt> positions) {
        if (copier instanceof KeywiseCopier) {
            return inStep.isDone() && !inStep.isCompletedExceptionally() ? null : "Keys still waited to be copied";
        }
        return CutOverDecision.lacking(own(positions), copier.progress());
    }

    /** The numbers of the records that the target must have. */
    List<Integer> shardNumbers(List<PausedAt> positions) {
        return own(positions).stream().map(at -> copier.numberOf(at.shard())).toList();
    }

    /** A member's progress lists every shard that has one of its slots, even before it copies that shard. */
    private List<PausedAt> own(List<PausedAt> positions) {
        if (context.options().member.isOnly()) {
            return positions;
        }
        Set<String> shards =
                copier.progress().stream().map(shard -> shard.shard()).collect(Collectors.toSet());
        return positions.stream().filter(at -> shards.contains(at.shard())).toList();
    }

    /** Compares what is left. The target must lack nothing. */
    boolean holds() throws InterruptedException {
        setbacksBefore = baseline == null ? copier.setbacks() : baseline.setbacks();
        if (comparison != null) {
            return comparison.holds();
        }
        return proof instanceof EarlyProof early ? early.holds(steps, context::now) : proof.holds();
    }

    /** Hands on what {@link #holds} has found. */
    void report() {
        if (comparison != null) {
            comparison.report();
        }
    }

    /** Whether the copy has had a setback since the comparison began. */
    boolean isHindered() {
        return copier.setbacks() != setbacksBefore;
    }

    private void closeComparison() {
        if (comparison != null) {
            comparison.close();
            comparison = null;
        }
    }

    @Override
    public void close() {
        stopAsking();
        closeComparison();
    }
}
