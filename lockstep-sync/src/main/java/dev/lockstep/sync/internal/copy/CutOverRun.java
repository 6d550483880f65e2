package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.keywise.WriteCounts;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.EarlyProof;
import dev.lockstep.sync.internal.preflight.CutOverChecks;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Position;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Ends a copy by the steps that {@link CutOverDecision} chooses. Used for one cut-over. Confined to one thread. */
final class CutOverRun implements AutoCloseable {

    private static final long POLL_MILLIS = 1;

    private final RunningCopy copy;
    private final SourceCopier copier;
    private final CopyContext context;
    private final SourcePause pause;
    private final WriteStop stop;
    private final Runnable stopTheWriters;
    private final Proof proof;
    private final Consumer<String> steps;
    private final HandOver handOver;

    private int comparisons;
    private EarlyProof.@Nullable Comparison comparison;

    /** The state when the early comparison began; null without one. */
    private @Nullable Baseline baseline;

    private Map<String, Long> writesBefore = Map.of();
    private List<PausedAt> positions = List.of();
    private long setbacksBefore;
    private boolean endedCopy;

    /** Says what the target lacks, as text for the user; null if it has everything. */
    private Supplier<@Nullable String> lacking = () -> null;

    /** @param steps receives a line for the user at each step */
    CutOverRun(
            RunningCopy copy,
            SourcePause pause,
            HandOver handOver,
            WriteStop stop,
            Proof proof,
            Consumer<String> steps,
            Runnable stopTheWriters) {
        this.stop = stop;
        this.stopTheWriters = stopTheWriters;
        this.copy = copy;
        this.copier = copy.copier();
        this.context = copy.context();
        this.pause = pause;
        this.proof = proof;
        this.steps = steps;
        this.handOver = handOver;
    }

    CutOver run(Duration hold) throws InterruptedException {
        awaitInStep();
        new CutOverChecks(copy.source(), context.target(), context.options()).require(pause.pauses());
        if (stop == WriteStop.ASK) {
            stopTheWriters.run();
        }
        Step step = Step.COMPARE_EARLY;
        while (true) {
            switch (step) {
                case COMPARE_EARLY -> step = compareEarly();
                case PAUSE -> step = pause();
                case APPLY_THE_REST, APPLY_THE_PINGS -> step = apply(step);
                case COMPARE -> step = compare();
                case END_COPY -> step = endCopy();
                case HAND_OVER -> {
                    return handOver(hold);
                }
                case REPORT_UNEQUAL -> {
                    return new CutOver(false, positions.isEmpty() ? Duration.ZERO : pause.elapsed(), Duration.ZERO);
                }
            }
        }
    }

    /** Whether the copier was closed. It stays closed, even if the cut-over has failed afterwards. */
    boolean hasEndedCopy() {
        return endedCopy;
    }

    private void awaitInStep() throws InterruptedException {
        while (!copy.awaitInStep(context.timeout())) {
            // a cut-over waits without a time limit
        }
    }

    private Step compareEarly() throws InterruptedException {
        Baseline before = baselineNow();
        EarlyProof.Comparison begun = pause.pauses() && proof instanceof EarlyProof early
                ? early.begin(context.touched(), context.target(), steps)
                : null;
        comparison = begun;
        baseline = begun == null ? null : before;
        if (begun == null) {
            return Step.PAUSE;
        }
        steps.accept("Comparing while writes go on ...");
        begun.compareAll();
        awaitInStep();
        connect(); // before the last rounds: keys that change while it connects would lengthen the pause
        boolean mayBeEqual = begun.narrow(pause.pauses());
        String lostTrack = baselineNow().equals(before) ? begun.lostTrack() : "a failure interrupted the copy";
        Step next = CutOverDecision.afterEarlyComparison(++comparisons, mayBeEqual, lostTrack);
        if (next == Step.COMPARE_EARLY) {
            steps.accept("The comparison begins again, because " + lostTrack + ".");
            closeComparison();
            awaitInStep();
        }
        return next;
    }

    private Baseline baselineNow() {
        Map<String, String> histories = new HashMap<>();
        for (Shard shard : copy.source().shards()) {
            Position position = ShardNodes.position(shard);
            histories.put(shard.name(), position == null ? "" : position.history());
        }
        return new Baseline(copier.setbacks(), histories);
    }

    private void connect() throws InterruptedException {
        pause.connect();
        handOver.connect();
    }

    private Step pause() throws InterruptedException {
        connect(); // a server may have closed a connection during an early comparison
        steps.accept(
                pause.pauses()
                        ? "Pausing writes at all primaries of the source ..."
                        : "Checking that nobody writes to the source ...");
        writesBefore = writeCounts();
        positions = pause.begin();
        Step next = CutOverDecision.afterPause(baseline, positions);
        if (copier instanceof KeywiseCopier keywise) {
            CompletableFuture<Void> settled = keywise.whenInStep();
            lacking = () ->
                    settled.isDone() && !settled.isCompletedExceptionally() ? null : "Keys still waited to be copied";
        } else {
            lacking = () -> CutOverDecision.lacking(positions, copier.progress());
        }
        return next;
    }

    private Step apply(Step step) throws InterruptedException {
        long since = context.now();
        while (true) {
            String lacks = lacking.get();
            if (lacks != null) {
                pause.check();
                copy.throwFailure();
            }
            Step next =
                    CutOverDecision.whileApplying(step, lacks, pause.pauses(), Duration.ofNanos(context.now() - since));
            if (next != step) {
                return next;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    private Step compare() throws InterruptedException {
        handOver.awaitReplicas();
        steps.accept("The target holds all that was acknowledged. Comparing" + (baseline == null ? "" : " the rest")
                + " ...");
        setbacksBefore = baseline == null ? copier.setbacks() : baseline.setbacks();
        boolean equal = comparison == null ? proof.holds() : comparison.holds();
        if (comparison != null) {
            comparison.report();
        }
        String writtenTo = writtenTo();
        positions = pause.checkNow();
        copy.throwFailure();
        return CutOverDecision.afterComparison(equal, writtenTo, copier.setbacks() != setbacksBefore);
    }

    private Step endCopy() throws InterruptedException {
        endedCopy = true;
        copier.close();
        copier.throwFailure();
        pause.checkNow();
        return CutOverDecision.afterEndOfCopy(lacking.get(), writtenTo(), copier.setbacks() != setbacksBefore);
    }

    private CutOver handOver(Duration hold) throws InterruptedException {
        handOver.removeRecords(
                positions.stream().map(at -> copier.numberOf(at.shard())).toList(), proof, pause::check);
        if (baseline == null) { // after an early comparison the pause must be short, so close() does this
            handOver.removeOtherOwnKeys();
        }
        Duration held = pause.hold(hold);
        return new CutOver(true, pause.elapsed(), held);
    }

    /** A primary of the source that has run a write since the pause began; null if none has. */
    private @Nullable String writtenTo() {
        return writeCounts().entrySet().stream()
                .filter(now -> !now.getValue().equals(writesBefore.get(now.getKey())))
                .map(Map.Entry::getKey)
                .findFirst()
                .orElse(null);
    }

    /** How many writes each primary of the source has run; empty if CLIENT PAUSE blocks all writes anyway. */
    private Map<String, Long> writeCounts() {
        try {
            return pause.pauses() ? Map.of() : WriteCounts.of(copy.source());
        } catch (RetryLaterException e) {
            throw new SyncException("The source's writes could not be counted: " + e.getMessage() + ". Try again", e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SyncException("Interrupted while the source's writes were counted", e);
        }
    }

    private void closeComparison() {
        if (comparison != null) {
            comparison.close();
            comparison = null;
        }
    }

    /** Ends the comparison, and removes the own keys that {@link #handOver} has left in the target. */
    @Override
    public void close() {
        try (handOver) {
            closeComparison();
        }
    }
}
