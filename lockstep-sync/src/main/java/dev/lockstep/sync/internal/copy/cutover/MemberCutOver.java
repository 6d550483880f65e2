package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.cutover.CutOverDecision.Step;
import dev.lockstep.sync.internal.copy.cutover.SourcePause.PrimaryPosition;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A follower's side of a cut-over. Confined to one thread.
 *
 * <p>It runs the early comparison of its own slots, and tells the leader that it is ready. Then it follows the leader's
 * {@link MemberInstruction}s: on COMPARE it catches up and compares the remaining keys, and on STOP it stops copying. If its early
 * comparison becomes invalid, it withdraws its readiness and starts over.
 */
final class MemberCutOver implements CutOverTask {

    private static final long POLL_MILLIS = 2;

    /** The leader, as this member sees it. Thread-safe. */
    interface Leader {

        MemberInstruction latestInstruction();

        /** @param ack the acknowledgement of an instruction; null to withdraw it, because this member must compare its keys again */
        void acknowledge(MemberInstruction.@Nullable Ack ack);
    }

    private final ControlledCopy copy;
    private final Clocks clocks;
    private final CutOverComparison comparison;
    /** Used here only to wait for the target's replicas, and to check that the target has lost no data. */
    private final TargetHandOver handOver;

    private final WriteStopMode stopMode;
    private final Consumer<String> progress;
    private final Leader leader;
    private final Supplier<@Nullable VerifyResult> latestResult;

    MemberCutOver(
            ControlledCopy copy,
            TargetHandOver handOver,
            WriteStopMode stopMode,
            Proof proof,
            Consumer<String> progress,
            Leader leader,
            Supplier<@Nullable VerifyResult> latestResult) {
        this.copy = copy;
        this.clocks = copy.parts().clocks();
        this.comparison = new CutOverComparison(copy, stopMode, proof, progress);
        this.progress = progress;
        this.handOver = handOver;
        this.stopMode = stopMode;
        this.leader = leader;
        this.latestResult = latestResult;
    }

    /** Returns only on success. The leader ends a failed cut-over by cancelling its request, which interrupts this thread. */
    @Override
    public CutOver run() throws InterruptedException {
        copy.awaitInSync(progress);
        CutOver result = null;
        while (result == null) {
            if (prepare()) {
                result = followInstructions();
            }
        }
        return result;
    }

    /** Runs the early comparison, if one is possible. Returns whether this member is ready; if not, the comparison must begin again. */
    private boolean prepare() throws InterruptedException {
        boolean isEarly = comparison.compareEarly();
        handOver.connect();
        if (!isEarly) {
            return true;
        }
        Step next = comparison.converge(); // rechecks the changed keys until few are left
        if (next == Step.REPORT_UNEQUAL) {
            leader.acknowledge(new MemberInstruction.Ack(MemberInstruction.READY_SEQUENCE, latestResult.get()));
            // Wait for the leader to cancel the request.
            Thread.sleep(Long.MAX_VALUE);
        }
        return next != Step.COMPARE_EARLY;
    }

    /** Reports readiness, and executes the leader's instructions. Returns the result; null if the comparison must begin again. */
    private @Nullable CutOver followInstructions() throws InterruptedException {
        long ackedSequence = MemberInstruction.READY_SEQUENCE;
        leader.acknowledge(new MemberInstruction.Ack(ackedSequence, /* verification= */ null));
        long nextRefreshNanos = clocks.nowNanos();
        while (true) {
            MemberInstruction instruction = leader.latestInstruction();
            if (instruction.kind() == MemberInstruction.Kind.STOP) {
                return stopCopy(instruction, ackedSequence);
            }
            String invalidationReason = comparison.invalidationReason();
            if (invalidationReason != null) {
                // There is no time to compare again while the source is paused.
                if (instruction.kind() == MemberInstruction.Kind.COMPARE && stopMode == WriteStopMode.PAUSE) {
                    throw new SyncException("The comparison is no longer valid, because " + invalidationReason
                            + ". Retry the cut-over");
                }
                leader.acknowledge(null);
                comparison.discard(invalidationReason);
                return null;
            }
            boolean isSourcePaused =
                    stopMode == WriteStopMode.PAUSE && ackedSequence != MemberInstruction.READY_SEQUENCE;
            if (instruction.sequence() > ackedSequence && compare(instruction)) { // a new COMPARE
                ackedSequence = instruction.sequence();
                leader.acknowledge(new MemberInstruction.Ack(ackedSequence, latestResult.get()));
            } else if (!isSourcePaused && clocks.nowNanos() - nextRefreshNanos >= 0) {
                comparison.refresh(); // compares the keys that have changed, so that few are left
                nextRefreshNanos = clocks.nowNanos() + CutOverFollowers.REFRESH_INTERVAL.toNanos();
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Catches up and compares, which sets the latest result. Returns false after a newer instruction, or an invalid comparison. */
    private boolean compare(MemberInstruction instruction) throws InterruptedException {
        List<PrimaryPosition> positions = comparison.withLocalShardNames(instruction.positions());
        CutOverDecision.requireSamePrimaries(comparison.baseline(), positions);
        comparison.requestCatchUp();
        if (!awaitCatchUp(instruction, positions)) {
            return false;
        }
        handOver.awaitReplicas();
        try {
            comparison.compareRemaining(); // the leader judges the result, and watches for client writes
        } catch (SyncException e) {
            if (comparison.invalidationReason() == null) {
                throw e;
            }
        }
        if (comparison.invalidationReason() != null) {
            return false;
        }
        CutOverDecision.requireNoFailure(comparison.hadCopyFailure());
        comparison.publishResult();
        return true;
    }

    /**
     * Waits until the target has reached these replication positions of the source. Returns false if a newer instruction arrives first.
     * Throws after a timeout if the source is paused.
     */
    private boolean awaitCatchUp(MemberInstruction instruction, List<PrimaryPosition> positions)
            throws InterruptedException {
        long startNanos = clocks.nowNanos();
        while (leader.latestInstruction().sequence() == instruction.sequence()) {
            copy.throwIfFailed();
            Step next = CutOverDecision.whileApplying(
                    Step.APPLY_THE_REST,
                    comparison.describeBacklog(positions),
                    stopMode == WriteStopMode.PAUSE,
                    Duration.ofNanos(clocks.nowNanos() - startNanos));
            if (next != Step.APPLY_THE_REST) {
                return true;
            }
            Thread.sleep(POLL_MILLIS);
        }
        return false;
    }

    private CutOver stopCopy(MemberInstruction instruction, long ackedSequence) throws InterruptedException {
        List<PrimaryPosition> positions = comparison.withLocalShardNames(instruction.positions());
        awaitCatchUp(instruction, positions);
        // STOP is valid only if this member has acknowledged the COMPARE right before it.
        if (ackedSequence != instruction.sequence() - 1 || comparison.invalidationReason() != null) {
            throw new SyncException("The comparison of source and target is no longer valid, because sync was"
                    + " interrupted by a failure. Retry the cut-over");
        }
        AddressMoveGuard.requireNeitherSideMoved(copy);
        copy.stopCopier();
        copy.throwIfFailed();
        CutOverDecision.requireCompleteCopy(comparison.describeBacklog(positions), comparison.hadCopyFailure());
        handOver.requireNothingLost(comparison.shardNumbers(positions));
        // The leader will delete this member's lease, which must not count as a failure.
        copy.expectLeaseRemoval();
        leader.acknowledge(new MemberInstruction.Ack(instruction.sequence(), latestResult.get()));
        while (leader.latestInstruction().kind() != MemberInstruction.Kind.DONE) {
            Thread.sleep(POLL_MILLIS);
        }
        return Objects.requireNonNull(leader.latestInstruction().result());
    }

    @Override
    public void close() {
        try (handOver) {
            comparison.close();
        }
    }
}
