package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.SourcePause.PausedAt;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.preflight.CutOverChecks;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Ends a copy by the steps that {@link CutOverDecision} chooses. Used for one cut-over. Confined to one thread. */
final class CutOverRun implements Ending {

    private static final Logger LOG = LoggerFactory.getLogger(CutOverRun.class);

    private static final long POLL_MILLIS = 1;

    private final RunningCopy copy;
    private final SourceCopier copier;
    private final CopyContext context;
    private final SourcePause pause;
    private final WriteStop stop;
    private final Order.Terms terms;
    private final Proof proof;
    private final CutOverListener listener;
    private final Consumer<String> steps;
    private final HandOver handOver;
    private final ShareComparison share;
    private final OtherMembers others;

    /** Is started only if nothing pauses the writes. */
    private final WriteWatch watch;

    private final SentinelFailover failover;

    /** What the watch had seen when the writes ended. */
    private WriteWatch.Seen atStop;

    /** Null unless the operator is asked to stop the writers. */
    private @Nullable StopWait stopWait;

    private List<PausedAt> positions = List.of();

    CutOverRun(
            RunningCopy copy,
            HandOver handOver,
            OtherMembers others,
            Order.Terms terms,
            WriteStop stop,
            Proof proof,
            CutOverListener listener) {
        this.copy = copy;
        this.copier = copy.copier();
        this.context = copy.context();
        this.handOver = handOver;
        this.others = others;
        this.terms = terms;
        this.stop = stop;
        this.proof = proof;
        this.listener = listener;
        this.steps = listener::step;
        this.share = new ShareComparison(copy, stop, proof, steps);
        this.pause = new SourcePause(copy.source(), stop == WriteStop.PAUSE, context::now, steps);
        this.watch = new WriteWatch(copy.source(), context::now, terms.quiet());
        this.atStop = watch.seen();
        this.failover = new SentinelFailover(copy.source());
    }

    @Override
    public CutOver run() throws InterruptedException {
        try (pause;
                watch;
                failover) {
            others.giveOrders(terms);
            copy.awaitInStep(line -> {
                others.throwFailure();
                steps.accept(line);
            });
            new CutOverChecks(copy.source(), context.target(), context.options()).require(pause.pauses());
            requireSameAddresses();
            others.throwFailure();
            if (stop == WriteStop.ASK) {
                startWatch();
                stopWait = new StopWait(watch, context, steps, listener::stopTheWriters);
            }
            return takeSteps(terms.hold());
        } finally {
            share.stopAsking();
        }
    }

    private CutOver takeSteps(Duration hold) throws InterruptedException {
        Step step = Step.COMPARE_EARLY;
        while (true) {
            LOG.debug("The cut-over enters step {}", step);
            switch (step) {
                case COMPARE_EARLY -> step = compareEarly();
                case PAUSE -> step = pause();
                case AWAIT_STOP -> step = awaitStop(Objects.requireNonNull(stopWait));
                case APPLY_THE_REST, APPLY_THE_PINGS -> step = apply(step);
                case COMPARE -> step = compare();
                case END_COPY -> step = endCopy();
                case HAND_OVER -> {
                    CutOver end = handOver(hold);
                    others.done(end);
                    return end;
                }
                case REPORT_UNEQUAL -> {
                    return new CutOver(false, positions.isEmpty() ? Duration.ZERO : withoutWrites(), Duration.ZERO);
                }
            }
        }
    }

    private Step compareEarly() throws InterruptedException {
        boolean isEarly = share.compareEarly();
        if (!others.awaitReady(share::keepUp)) {
            return Step.REPORT_UNEQUAL;
        }
        if (!isEarly) {
            return CutOverDecision.endOfWrites(stop);
        }
        connect(); // before the last rounds: keys that change while it connects would lengthen the pause
        return share.narrow();
    }

    private void connect() throws InterruptedException {
        if (stop != WriteStop.ASK) {
            pause.connect();
        }
        handOver.connect();
        failover.connect();
    }

    private Step pause() throws InterruptedException {
        if (!others.awaitReady(share::keepUp)) { // one may have begun again
            return Step.REPORT_UNEQUAL;
        }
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
        Step next = CutOverDecision.afterPause(share.baseline(), positions);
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
        share.stopAsking();
        positions = List.of();
        Baseline baseline = share.baseline();
        WriteWatch.Seen quiet = wait.await(share.whyTheStopIsLong(), baseline != null, () -> {
            others.throwFailure();
            return share.keepUp();
        });
        String lostTrack = share.lostTrack();
        if (quiet == null || lostTrack != null || (baseline != null && !baseline.isHistoryOf(quiet.positions()))) {
            return share.afterEarlyComparison(true, Objects.requireNonNullElse(lostTrack, "a primary was replaced"));
        }
        atStop = quiet;
        positions = quiet.positions();
        askForTheRest();
        return Step.APPLY_THE_REST;
    }

    private void askForTheRest() {
        others.ask(Call.Kind.COMPARE, positions);
        share.askForTheRest();
    }

    private Step apply(Step step) throws InterruptedException {
        long since = context.now();
        long toldAt = since;
        while (true) {
            if (stop == WriteStop.ASK && watch.seen().isWrittenSince(atStop)) {
                return Step.AWAIT_STOP;
            }
            String lacks = share.lacking(positions);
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
        steps.accept("The target holds all that was acknowledged. Comparing"
                + (share.baseline() == null ? "" : " the rest") + " ...");
        if (stop == WriteStop.ASK) {
            return compareInQuiet();
        }
        boolean equal = share.holds();
        share.report();
        equal &= others.awaitAnswers(this::checkPause);
        String writtenTo = writtenTo();
        positions = pause.checkNow();
        copy.throwFailure();
        return CutOverDecision.afterComparison(equal, writtenTo, share.isHindered());
    }

    private Step compareInQuiet() throws InterruptedException {
        boolean equal;
        try {
            equal = share.holds();
        } catch (SyncException e) {
            if (share.lostTrack() == null) {
                throw e;
            }
            return Step.AWAIT_STOP; // which begins the comparison again
        }
        boolean answered = others.awaitAnswers(() -> !watch.seen().isWrittenSince(atStop));
        WriteWatch.Seen seen = watch.look();
        positions = seen.positions();
        copy.throwFailure();
        Step next = CutOverDecision.afterComparisonInQuiet(
                equal && answered, seen.isQuietSince(atStop), share.isHindered());
        if (next == Step.REPORT_UNEQUAL) {
            share.report();
        }
        return next;
    }

    private boolean checkPause() {
        pause.check();
        return true;
    }

    private Step endCopy() throws InterruptedException {
        if (stopWait != null && (!stopWait.confirm(atStop) || share.isHindered() || share.lostTrack() != null)) {
            return Step.AWAIT_STOP;
        }
        failover.requireNone();
        requireSameAddresses();
        others.ask(Call.Kind.STOP, positions);
        copy.stopCopier();
        copier.throwFailure();
        if (!others.awaitAnswers(this::checkPause)) {
            throw new IllegalStateException("A member has stopped with a share that is not equal");
        }
        if (stop != WriteStop.ASK) {
            pause.checkNow();
        }
        return CutOverDecision.afterEndOfCopy(stop, share.lacking(positions), writtenTo(), share.isHindered());
    }

    private void requireSameAddresses() throws InterruptedException {
        MovedAddress.requireNone(copy.source(), "source");
        MovedAddress.requireNone(context.target(), "target");
    }

    private CutOver handOver(Duration hold) throws InterruptedException {
        others.requireAtWork(); // one that has given up copies again
        handOver.removeRecords(share.shardNumbers(positions), proof, pause::check);
        failover.requireNone();
        if (stop == WriteStop.ASK) {
            return endInQuiet();
        }
        if (share.baseline() == null) { // after an early comparison the pause must be short, so close() does this
            handOver.removeOtherOwnKeys();
        }
        Duration held = pause.hold(hold);
        return new CutOver(true, withoutWrites(), held);
    }

    private CutOver endInQuiet() throws InterruptedException {
        String mayWriteAgain = watch.takeWriters().stillConnected();
        WriteWatch.Seen seen = watch.look();
        CutOverDecision.afterHandOverInQuiet(writtenTo(seen));
        share.report();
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

    /** Ends the comparison, and removes the own keys that {@link #handOver} has left in the target. */
    @Override
    public void close() {
        try (handOver;
                others) {
            share.close();
        }
    }
}
