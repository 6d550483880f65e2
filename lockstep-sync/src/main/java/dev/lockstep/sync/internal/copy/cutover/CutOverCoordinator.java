package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Baseline;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.internal.copy.preflight.CutOverChecks;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one cut-over, as the leader if several members share the copy: compares source and target, stops the source's writes, applies and
 * compares the rest, ends the copy, and hands the target to the application. Confined to one thread.
 *
 * <p>Each step's method does the work, and passes what it has seen to {@link CutOverDecision}. That returns the next step, or throws to
 * abort the cut-over, as after a failure of the copy or a forbidden write. An abort ends the pause and reopens the source.
 */
public final class CutOverCoordinator implements CutOverTask {

    private static final Logger LOG = LoggerFactory.getLogger(CutOverCoordinator.class);

    private static final long POLL_MILLIS = 1;

    /** The process that has asked for the cut-over, and tells the operator when to switch the application. */
    public interface Requester {
        /** Returns once it has recently shown that it is running. Without it, nobody would switch the application. */
        void awaitAlive() throws InterruptedException;
    }

    private final ControlledCopy copy;
    private final SourceCopier copier;
    private final Clocks clocks;

    /**
     * Pauses the source's writes, and renews the pause. The pause is <em>broken</em> if a write may have been accepted, as after a
     * failover. In mode STOPPED this object only checks that the primaries stay the same.
     */
    private final SourcePause pause;

    private final WriteStopMode stopMode;
    private final CutOverRequest.Options options;
    private final Proof proof;

    private final CutOverListener listener;
    private final Requester requester;
    private final Consumer<String> progress;
    private final TargetHandOver handOver;
    private final CutOverComparison comparison;
    /** The other members, if any. The await methods run a task meanwhile, and return false if a member has found a difference. */
    private final CutOverFollowers followers;

    /** Detects client writes from the source's INFO counters. Started only in the modes STOPPED and ASK. */
    private final SourceWriteMonitor writeMonitor;

    /** Aborts the cut-over during a Sentinel failover of the source, in which two nodes may accept writes. */
    private final SentinelFailoverGuard failoverGuard;

    private final SourceClosure closure;

    /** The write activity observed up to the moment that writes stopped. */
    private SourceWriteMonitor.Activity activityAtStop;

    /** Null unless the mode is ASK. */
    private @Nullable WriterStopWaiter stopWaiter;

    /** The replication positions of the source's primaries once writes have stopped; empty before that. */
    private List<PrimaryPosition> positions = List.of();

    public CutOverCoordinator(
            ControlledCopy copy,
            TargetHandOver handOver,
            CutOverRequest.Options options,
            WriteStopMode stopMode,
            Proof proof,
            CutOverListener listener,
            Requester requester) {
        this.copy = copy;
        this.copier = copy.copier();
        this.clocks = copy.parts().clocks();
        this.handOver = handOver;
        this.options = options;
        this.stopMode = stopMode;
        this.proof = proof;
        this.listener = listener;
        this.requester = requester;
        this.progress = listener::step;
        this.followers =
                new CutOverFollowers(copy.parts().targetAccess(), copy.parts().options().member, clocks, progress);
        this.comparison = new CutOverComparison(copy, stopMode, proof, progress);
        this.pause = new SourcePause(copy.source(), stopMode == WriteStopMode.PAUSE, clocks::nowNanos, progress);
        this.writeMonitor = new SourceWriteMonitor(copy.source(), clocks::nowNanos, options.minQuietPeriod());
        this.activityAtStop = writeMonitor.activity();
        this.failoverGuard = new SentinelFailoverGuard(copy.source());
        this.closure = new SourceClosure(copy.source(), !options.leavesSourceOpen(), progress);
    }

    @Override
    public CutOver run() throws InterruptedException {
        try (pause;
                closure; // reopens the source before the pause ends, so that no waiting write fails
                writeMonitor;
                failoverGuard) {
            followers.sendRequests(options);
            copy.awaitInSync(line -> {
                followers.throwIfFailed();
                progress.accept(line);
            });
            requirePossible();
            if (stopMode == WriteStopMode.ASK) {
                startWriteMonitor();
                stopWaiter = new WriterStopWaiter(
                        writeMonitor, clocks, copy.parts().changedKeys(), progress, listener::stopTheWriters);
            }
            return runSteps();
        } finally {
            comparison.cancelCatchUp();
        }
    }

    private void requirePossible() throws InterruptedException {
        CopyParts parts = copy.parts();
        new CutOverChecks(copy.source(), parts.targetAccess().servers(), parts.options())
                .requirePossible(pause.usesClientPause(), options.leavesSourceOpen());
        AddressMoveGuard.requireNeitherSideMoved(copy);
        followers.throwIfFailed();
    }

    /**
     * Runs the steps, normally in this order: COMPARE_EARLY, PAUSE (or AWAIT_STOP in mode ASK), APPLY_THE_REST (the last writes), COMPARE,
     * APPLY_THE_PINGS (the replication pings sent during the comparison), END_COPY and HAND_OVER.
     */
    private CutOver runSteps() throws InterruptedException {
        Step step = Step.COMPARE_EARLY;
        while (true) {
            LOG.debug("The cut-over enters step {}", step);
            switch (step) {
                case COMPARE_EARLY -> step = compareEarly();
                case PAUSE -> step = pauseWrites();
                case AWAIT_STOP -> step = awaitStop(Objects.requireNonNull(stopWaiter));
                case APPLY_THE_REST, APPLY_THE_PINGS -> step = awaitCatchUp(step);
                case COMPARE -> step = compare();
                case END_COPY -> step = endCopy();
                case HAND_OVER -> {
                    CutOver result = handOverTarget();
                    followers.announceDone(result);
                    return result;
                }
                case REPORT_UNEQUAL -> {
                    return new CutOver(
                            /* done= */ false,
                            positions.isEmpty() ? Duration.ZERO : timeWithoutWrites(),
                            Duration.ZERO,
                            /* sourceClosed= */ false,
                            List.of());
                }
            }
        }
    }

    private Step compareEarly() throws InterruptedException {
        boolean isEarly = comparison.compareEarly();
        if (!followers.awaitReady(comparison::refresh)) { // refresh() compares the keys that change meanwhile
            return Step.REPORT_UNEQUAL;
        }
        if (!isEarly) {
            return CutOverDecision.stepToStopWrites(stopMode);
        }
        connect(); // now, because the keys that change between converge() and the pause lengthen the pause
        return comparison.converge();
    }

    private void connect() throws InterruptedException {
        if (stopMode != WriteStopMode.ASK) {
            pause.connect();
        }
        handOver.connect();
        failoverGuard.connect();
    }

    private Step pauseWrites() throws InterruptedException {
        requester.awaitAlive();
        if (!followers.awaitReady(comparison::refresh)) { // a member may have restarted its comparison
            return Step.REPORT_UNEQUAL;
        }
        connect(); // a server may have closed a connection during an early comparison
        failoverGuard.requireNoFailover();
        progress.accept(
                pause.usesClientPause()
                        ? "Pausing writes on all source primaries ..."
                        : "Checking that no client writes to the source ...");
        if (stopMode == WriteStopMode.STOPPED) {
            startWriteMonitor();
        }
        positions = pause.begin();
        Step next = CutOverDecision.afterPause(comparison.baseline(), positions);
        requestFinalCatchUp();
        return next;
    }

    private void startWriteMonitor() throws InterruptedException {
        try {
            writeMonitor.start();
        } catch (RetryLaterException e) {
            throw monitoringFailed(e.getMessage());
        }
        activityAtStop = writeMonitor.activity();
    }

    /** Mode ASK: waits until the source has had no writes for a while. Later steps return here, for example after another write. */
    private Step awaitStop(WriterStopWaiter waiter) throws InterruptedException {
        boolean isFirstWait = positions.isEmpty();
        if (isFirstWait) {
            connect();
        } else if (writeMonitor.activity().hasWritesSince(activityAtStop)) {
            progress.accept("A client has written to source node "
                    + writeMonitor.activity().writtenPrimary() + " again. Waiting until all writers have stopped ...");
        }
        comparison.cancelCatchUp();
        positions = List.of();
        Baseline baseline = comparison.baseline();
        // Null if the task has ended the wait, because the early comparison is invalid.
        SourceWriteMonitor.Activity quiet = waiter.awaitQuiet(
                comparison.longDowntimeWarning(),
                /* withHeadStart= */ baseline != null,
                () -> {
                    followers.throwIfFailed();
                    return comparison.refresh();
                });
        String invalidationReason = comparison.invalidationReason();
        if (quiet == null
                || invalidationReason != null
                || (baseline != null && !baseline.matchesReplicationIds(quiet.positions()))) {
            return comparison.discard(Objects.requireNonNullElse(invalidationReason, "a primary was replaced"));
        }
        activityAtStop = quiet;
        positions = quiet.positions();
        requestFinalCatchUp();
        return Step.APPLY_THE_REST;
    }

    private void requestFinalCatchUp() {
        followers.instruct(MemberInstruction.Kind.COMPARE, positions);
        comparison.requestCatchUp();
    }

    private Step awaitCatchUp(Step step) throws InterruptedException {
        long startNanos = clocks.nowNanos();
        long lastReportNanos = startNanos;
        while (true) {
            if (stopMode == WriteStopMode.ASK && writeMonitor.activity().hasWritesSince(activityAtStop)) {
                return Step.AWAIT_STOP;
            }
            String backlog = comparison.describeBacklog(positions);
            if (backlog != null) {
                pause.throwIfBroken();
                copy.throwIfFailed();
                if (clocks.nowNanos() - lastReportNanos > ControlledCopy.REPORT_INTERVAL.toNanos()) {
                    lastReportNanos = clocks.nowNanos();
                    progress.accept("Waiting for the last writes to reach the target: "
                            + CutOverProgress.describe(copier.progress()));
                }
            }
            Step next = CutOverDecision.whileApplying(
                    step, backlog, pause.usesClientPause(), Duration.ofNanos(clocks.nowNanos() - startNanos));
            if (next != step) {
                return next;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    private Step compare() throws InterruptedException {
        handOver.awaitReplicas();
        progress.accept("The target has all acknowledged writes. Comparing"
                + (comparison.hasComparedEarly() ? " the remaining keys" : "") + " ...");
        if (stopMode == WriteStopMode.ASK) {
            return compareInAskMode();
        }
        boolean equal = comparison.compareRemaining();
        comparison.publishResult();
        equal &= followers.awaitAcks(this::checkPause);
        String writtenPrimary = findWrittenPrimary();
        positions = pause.renewAndVerify(); // they have advanced by the pings to replicas
        copy.throwIfFailed();
        return CutOverDecision.afterComparison(equal, writtenPrimary, comparison.hadCopyFailure());
    }

    /** A write during the comparison makes its result meaningless, so a difference is published only if the source has stayed quiet. */
    private Step compareInAskMode() throws InterruptedException {
        boolean equal;
        try {
            equal = comparison.compareRemaining();
        } catch (SyncException e) {
            if (comparison.invalidationReason() == null) {
                throw e;
            }
            return Step.AWAIT_STOP; // that step restarts an invalid comparison
        }
        boolean followersEqual =
                followers.awaitAcks(() -> !writeMonitor.activity().hasWritesSince(activityAtStop));
        SourceWriteMonitor.Activity activity = writeMonitor.sampleNow();
        positions = activity.positions();
        copy.throwIfFailed();
        Step next = CutOverDecision.afterUnpausedComparison(
                equal && followersEqual, activity.isQuietSince(activityAtStop), comparison.hadCopyFailure());
        if (next == Step.REPORT_UNEQUAL) {
            comparison.publishResult();
        }
        return next;
    }

    /** Throws if the pause is broken. Otherwise returns true, so that the wait for the followers continues. */
    private boolean checkPause() {
        pause.throwIfBroken();
        return true;
    }

    /** Stops the copying in all members, and checks that no write or failure has occurred since the comparison. */
    private Step endCopy() throws InterruptedException {
        requester.awaitAlive();
        if (stopWaiter != null
                && (!stopWaiter.confirmQuiet(activityAtStop)
                        || comparison.hadCopyFailure()
                        || comparison.invalidationReason() != null)) {
            return Step.AWAIT_STOP;
        }
        failoverGuard.requireNoFailover();
        AddressMoveGuard.requireNeitherSideMoved(copy);
        followers.instruct(MemberInstruction.Kind.STOP, positions);
        copy.stopCopier();
        copier.throwIfFailed();
        if (!followers.awaitAcks(this::checkPause)) {
            throw new IllegalStateException(
                    "Internal error: a sync process (--member) reported differences between source and target after it"
                            + " had stopped copying for the cut-over");
        }
        if (stopMode != WriteStopMode.ASK) {
            pause.renewAndVerify();
        }
        return CutOverDecision.afterEndOfCopy(
                stopMode, comparison.describeBacklog(positions), findWrittenPrimary(), comparison.hadCopyFailure());
    }

    /**
     * Deletes the copy's state from the target, and closes the source. In this order, a closed source always has a complete target, even if
     * this process dies. A paused source stays paused for the user's {@code hold}.
     */
    private CutOver handOverTarget() throws InterruptedException {
        followers.requireActive(); // a member that has given up would resume copying
        handOver.removeRecords(comparison.shardNumbers(positions), proof, pause::throwIfBroken);
        // An early comparison was made to keep the downtime short, so it leaves this to close(). So does mode ASK.
        if (stopMode != WriteStopMode.ASK && !comparison.hasComparedEarly()) {
            handOver.removeRemainingMetadata();
        }
        closure.rejectWrites();
        failoverGuard.requireNoFailover();
        if (stopMode == WriteStopMode.ASK) {
            return finishInAskMode();
        }
        CutOverDecision.requireNoWriteAtHandOver(findWrittenPrimary());
        Duration remainingPause = pause.hold(options.hold());
        return closure.commit(timeWithoutWrites(), remainingPause);
    }

    private CutOver finishInAskMode() throws InterruptedException {
        String connectedWritersWarning = writeMonitor.takeWriterReport().connectedWritersWarning();
        SourceWriteMonitor.Activity activity = writeMonitor.sampleNow();
        CutOverDecision.requireNoWriteAtHandOver(findWrittenPrimary(activity));
        comparison.publishResult();
        progress.accept(activity.describe() + connectedWritersWarning);
        return closure.commit(timeWithoutWrites(), /* held= */ Duration.ZERO);
    }

    private Duration timeWithoutWrites() {
        return stopMode == WriteStopMode.ASK
                ? Duration.ofNanos(clocks.nowNanos() - activityAtStop.quiet().lastWriteNanos())
                : pause.elapsed();
    }

    /** A primary of the source that has run a write since the writes ended; null if none has, or CLIENT PAUSE blocks them all. */
    private @Nullable String findWrittenPrimary() throws InterruptedException {
        if (pause.usesClientPause()) {
            return null;
        }
        SourceWriteMonitor.Activity activity = writeMonitor.sampleNow();
        if (activity.error() != null) {
            throw monitoringFailed(activity.error());
        }
        return findWrittenPrimary(activity);
    }

    private @Nullable String findWrittenPrimary(SourceWriteMonitor.Activity activity) {
        return activity.hasWritesSince(activityAtStop) ? String.valueOf(activity.writtenPrimary()) : null;
    }

    private static SyncException monitoringFailed(@Nullable String reason) {
        return new SyncException(
                "Cannot check whether clients still write to the source: " + reason + ". Retry the cut-over");
    }

    /** Ends the comparison, and removes the metadata keys that {@link #handOverTarget} has left in the target. */
    @Override
    public void close() {
        try (handOver;
                followers) {
            comparison.close();
        }
    }

    /** The comparison results of the other members. */
    List<VerifyResult> followerResults() {
        return followers.results();
    }
}
