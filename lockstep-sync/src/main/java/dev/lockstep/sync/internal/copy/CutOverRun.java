package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.EarlyProof;
import dev.lockstep.sync.internal.preflight.CutOverChecks;
import dev.lockstep.sync.internal.server.ShardNodes;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import dev.lockstep.topology.Shard;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

    /** Is started only if nothing pauses the writes. */
    private final WriteWatch watch;

    private final SentinelFailover failover;

    private int comparisons;
    private EarlyProof.@Nullable Comparison comparison;

    /** The state when the early comparison began; null without one. */
    private @Nullable Baseline baseline;

    /** What the watch had seen when the writes ended. */
    private WriteWatch.Seen atStop;

    /** Null unless the operator is asked to stop the writers. */
    private @Nullable StopWait stopWait;

    private List<PausedAt> positions = List.of();
    private long setbacksBefore;

    /** Says what the target lacks, as text for the user; null if it has everything. */
    private Supplier<@Nullable String> lacking = () -> null;

    /** What a copy key by key was asked for. */
    private CompletableFuture<Void> inStep = CompletableFuture.completedFuture(null);

    /** @param steps receives a line for the user at each step */
    CutOverRun(
            RunningCopy copy,
            SourcePause pause,
            WriteWatch watch,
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
        this.watch = watch;
        this.atStop = watch.seen();
        this.failover = new SentinelFailover(copy.source());
    }

    CutOver run(Duration hold) throws InterruptedException {
        copy.awaitInStep(steps);
        new CutOverChecks(copy.source(), context.target(), context.options()).require(pause.pauses());
        requireSameAddresses();
        try (watch;
                failover) {
            if (stop == WriteStop.ASK) {
                startWatch();
                stopWait = new StopWait(watch, context, steps, stopTheWriters);
            }
            return takeSteps(hold);
        } finally {
            inStep.cancel(false);
        }
    }

    private CutOver takeSteps(Duration hold) throws InterruptedException {
        Step step = Step.COMPARE_EARLY;
        while (true) {
            switch (step) {
                case COMPARE_EARLY -> step = compareEarly();
                case PAUSE -> step = pause();
                case AWAIT_STOP -> step = awaitStop(Objects.requireNonNull(stopWait));
                case APPLY_THE_REST, APPLY_THE_PINGS -> step = apply(step);
                case COMPARE -> step = compare();
                case END_COPY -> step = endCopy();
                case HAND_OVER -> {
                    return handOver(hold);
                }
                case REPORT_UNEQUAL -> {
                    return new CutOver(false, positions.isEmpty() ? Duration.ZERO : withoutWrites(), Duration.ZERO);
                }
            }
        }
    }

    private Step compareEarly() throws InterruptedException {
        Baseline before = baselineNow();
        EarlyProof.Comparison begun = comparesEarly() && proof instanceof EarlyProof early
                ? early.begin(context.touched(), context.target(), steps)
                : null;
        comparison = begun;
        baseline = begun == null ? null : before;
        if (begun == null) {
            return CutOverDecision.endOfWrites(stop);
        }
        comparisons++;
        steps.accept("Comparing while writes go on ...");
        begun.compareAll();
        copy.awaitInStep(steps);
        connect(); // before the last rounds: keys that change while it connects would lengthen the pause
        boolean mayBeEqual = begun.narrow(pause.pauses());
        return afterEarlyComparison(mayBeEqual, lostTrack());
    }

    /** Without a feed, a copy key by key lags by a whole round. A comparison could then hardly be narrowed. */
    private boolean comparesEarly() {
        return stop == WriteStop.PAUSE || (stop == WriteStop.ASK && !lacksFeed());
    }

    private boolean lacksFeed() {
        return copier instanceof KeywiseCopier keywise && keywise.changeDetection() == ChangeDetection.Kind.NONE;
    }

    /** Why the early comparison is void; null if it is not, or there is none. */
    private @Nullable String lostTrack() {
        if (comparison == null) {
            return null;
        }
        return baselineNow().equals(baseline) ? comparison.lostTrack() : "a failure interrupted the copy";
    }

    private Step afterEarlyComparison(boolean mayBeEqual, @Nullable String lostTrack) throws InterruptedException {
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

    private void connect() throws InterruptedException {
        if (stop != WriteStop.ASK) {
            pause.connect();
        }
        handOver.connect();
        failover.connect();
    }

    private Step pause() throws InterruptedException {
        connect(); // a server may have closed a connection during an early comparison
        failover.requireNone();
        steps.accept(
                pause.pauses()
                        ? "Pausing writes at all primaries of the source ..."
                        : "Checking that nobody writes to the source ...");
        if (stop == WriteStop.STOPPED) {
            startWatch();
        }
        positions = pause.begin();
        Step next = CutOverDecision.afterPause(baseline, positions);
        askForTheRest();
        return next;
    }

    private void startWatch() throws InterruptedException {
        try {
            watch.start();
        } catch (RetryLaterException e) {
            throw notCounted(e.getMessage());
        }
        atStop = watch.seen();
    }

    private Step awaitStop(StopWait wait) throws InterruptedException {
        if (positions.isEmpty()) {
            connect();
        } else if (watch.seen().isWrittenSince(atStop)) {
            steps.accept("A client has written to " + watch.seen().writtenTo() + " of the source again. Waiting until"
                    + " all writers have stopped ...");
        }
        inStep.cancel(false);
        positions = List.of();
        WriteWatch.Seen quiet = wait.await(whyTheStopIsLong(), comparison != null, this::keepUp);
        String lostTrack = lostTrack();
        if (quiet == null || lostTrack != null || (baseline != null && !baseline.isHistoryOf(quiet.positions()))) {
            return afterEarlyComparison(true, Objects.requireNonNullElse(lostTrack, "a primary was replaced"));
        }
        atStop = quiet;
        positions = quiet.positions();
        askForTheRest();
        return Step.APPLY_THE_REST;
    }

    /** A warning if the application will be down for a time that grows with the data; null if not. */
    private @Nullable String whyTheStopIsLong() {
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
    private boolean keepUp() throws InterruptedException {
        copy.throwFailure();
        if (comparison != null && lostTrack() == null) {
            comparison.keepUp();
        }
        return lostTrack() == null;
    }

    private void askForTheRest() {
        if (copier instanceof KeywiseCopier keywise) {
            CompletableFuture<Void> settled = keywise.whenInStep();
            inStep = settled;
            lacking = () ->
                    settled.isDone() && !settled.isCompletedExceptionally() ? null : "Keys still waited to be copied";
        } else {
            lacking = () -> CutOverDecision.lacking(positions, copier.progress());
        }
    }

    private Step apply(Step step) throws InterruptedException {
        long since = context.now();
        long toldAt = since;
        while (true) {
            if (stop == WriteStop.ASK && watch.seen().isWrittenSince(atStop)) {
                return Step.AWAIT_STOP;
            }
            String lacks = lacking.get();
            if (lacks != null) {
                pause.check();
                copy.throwFailure();
                if (context.now() - toldAt > RunningCopy.REPORT_EVERY.toNanos()) {
                    toldAt = context.now();
                    steps.accept("Waiting for the last writes: " + CutOverProgress.of(copier.progress()));
                }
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
        if (stop == WriteStop.ASK) {
            return compareInQuiet();
        }
        boolean equal = holds();
        report();
        String writtenTo = writtenTo();
        positions = pause.checkNow();
        copy.throwFailure();
        return CutOverDecision.afterComparison(equal, writtenTo, isHindered());
    }

    private Step compareInQuiet() throws InterruptedException {
        boolean equal;
        try {
            equal = holds();
        } catch (SyncException e) {
            if (lostTrack() == null) {
                throw e;
            }
            return Step.AWAIT_STOP; // which begins the comparison again
        }
        WriteWatch.Seen seen = watch.look();
        positions = seen.positions();
        copy.throwFailure();
        Step next = CutOverDecision.afterComparisonInQuiet(equal, seen.isQuietSince(atStop), isHindered());
        if (next == Step.REPORT_UNEQUAL) {
            report();
        }
        return next;
    }

    private boolean holds() throws InterruptedException {
        if (comparison != null) {
            return comparison.holds();
        }
        return proof instanceof EarlyProof early ? early.holds(steps, context::now) : proof.holds();
    }

    private void report() {
        if (comparison != null) {
            comparison.report();
        }
    }

    private boolean isHindered() {
        return copier.setbacks() != setbacksBefore;
    }

    private Step endCopy() throws InterruptedException {
        if (stopWait != null && (!stopWait.confirm(atStop) || isHindered() || lostTrack() != null)) {
            return Step.AWAIT_STOP;
        }
        failover.requireNone();
        requireSameAddresses();
        copy.stopCopier();
        copier.throwFailure();
        if (stop != WriteStop.ASK) {
            pause.checkNow();
        }
        return CutOverDecision.afterEndOfCopy(stop, lacking.get(), writtenTo(), isHindered());
    }

    private void requireSameAddresses() throws InterruptedException {
        MovedAddress.requireNone(copy.source(), "source");
        MovedAddress.requireNone(context.target(), "target");
    }

    private CutOver handOver(Duration hold) throws InterruptedException {
        handOver.removeRecords(
                positions.stream().map(at -> copier.numberOf(at.shard())).toList(), proof, pause::check);
        failover.requireNone();
        if (stop == WriteStop.ASK) {
            return endInQuiet();
        }
        if (baseline == null) { // after an early comparison the pause must be short, so close() does this
            handOver.removeOtherOwnKeys();
        }
        Duration held = pause.hold(hold);
        return new CutOver(true, withoutWrites(), held);
    }

    private CutOver endInQuiet() throws InterruptedException {
        String mayWriteAgain = watch.takeWriters().stillConnected();
        WriteWatch.Seen seen = watch.look();
        CutOverDecision.afterHandOverInQuiet(writtenTo(seen));
        report();
        steps.accept(seen.describe() + mayWriteAgain);
        return new CutOver(true, withoutWrites(), Duration.ZERO);
    }

    private Duration withoutWrites() {
        return stop == WriteStop.ASK
                ? Duration.ofNanos(context.now() - atStop.quiet().since())
                : pause.elapsed();
    }

    /** A primary of the source that has run a write since the writes ended; null if none has, or CLIENT PAUSE blocks them all. */
    private @Nullable String writtenTo() throws InterruptedException {
        if (pause.pauses()) {
            return null;
        }
        WriteWatch.Seen seen = watch.look();
        if (seen.trouble() != null) {
            throw notCounted(seen.trouble());
        }
        return writtenTo(seen);
    }

    private @Nullable String writtenTo(WriteWatch.Seen seen) {
        return seen.isWrittenSince(atStop) ? String.valueOf(seen.writtenTo()) : null;
    }

    private static SyncException notCounted(@Nullable String why) {
        return new SyncException("The source's writes could not be counted: " + why + ". Try again");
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
