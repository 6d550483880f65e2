package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.preflight.CutOverChecks;
import dev.lockstep.sync.internal.copy.promotion.DrainRequest;
import dev.lockstep.sync.internal.copy.promotion.DrainStatus;
import dev.lockstep.sync.internal.transfer.proof.IncrementalProof;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.MemberKeys;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.TopologyException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Executes on a running copy what other processes ask of it: a {@link CutOverRequest}, as the leader or as a follower, or the
 * {@link DrainRequest} of a promotion.
 *
 * @param proofFactory creates the check that source and target are equal, which must be an {@link IncrementalProof}, and which passes its
 *     detailed result to the given consumer
 */
record CutOverRequestHandler(ControlledCopy copy, Function<Consumer<VerifyResult>, Proof> proofFactory) {

    /**
     * @param requester used if this process is the leader
     * @param leader used if this process is a follower
     * @throws SyncException if the cut-over has failed
     */
    OrderedCutOver cutOver(
            CutOverRequest.Options options,
            CutOverListener listener,
            CutOverCoordinator.Requester requester,
            MemberCutOver.Leader leader)
            throws InterruptedException {
        CopyParts parts = copy.parts();
        AtomicReference<@Nullable VerifyResult> localResult = new AtomicReference<>();
        IncrementalProof incrementalProof = ((IncrementalProof) proofFactory.apply(localResult::set))
                .inSlots(parts.selection().slots());
        // Only an IncrementalProof gets an early comparison. The lambda hides that type, and so prevents one.
        Proof proof = options.comparesPaused()
                ? () -> incrementalProof.verifyAll(listener::step, parts::nowNanos)
                : (Proof) incrementalProof;
        TargetHandOver handOver = copy.newHandOver();
        try {
            CutOver outcome;
            List<VerifyResult> results = new ArrayList<>();
            if (parts.options().member.index() == 0) {
                CutOverRequest.Options resolved = checkAndResolve(options, incrementalProof, listener);
                CutOverCoordinator coordinator = new CutOverCoordinator(
                        copy, handOver, resolved, stopModeOf(resolved), proof, listener, requester);
                outcome = copy.runCutOver(coordinator, handOver);
                results.addAll(coordinator.followerResults());
            } else {
                MemberCutOver follower = new MemberCutOver(
                        copy, handOver, stopModeOf(options), proof, listener::step, leader, localResult::get);
                outcome = copy.runCutOver(follower, handOver);
            }
            Optional.ofNullable(localResult.get()).ifPresent(results::addFirst);
            return new OrderedCutOver(copy.source().deployment().toString(), outcome, merge(results));
        } catch (TopologyException e) {
            throw new SyncException(
                    "Cannot compare source and target: " + e.getMessage()
                            + ". The cut-over was aborted. The source accepts writes again",
                    e);
        }
    }

    /** Without a pause, the operator is asked to stop the writers. */
    private static WriteStopMode stopModeOf(CutOverRequest.Options resolved) {
        return resolved.mayPause() ? WriteStopMode.PAUSE : WriteStopMode.ASK;
    }

    /** Checks that the cut-over can succeed. In the returned options, {@code mayPause} is true only if writes will really be paused. */
    private CutOverRequest.Options checkAndResolve(
            CutOverRequest.Options options, IncrementalProof incrementalProof, CutOverListener listener)
            throws InterruptedException {
        CopyParts parts = copy.parts();
        boolean pauses;
        try {
            CutOverChecks checks =
                    new CutOverChecks(copy.source(), parts.targetAccess().servers(), parts.options());
            pauses = options.mayPause() && !parts.options().writesStopped && checks.canPause();
            checks.requirePossible(pauses, options.leavesSourceOpen());
            checks.requireComparisonPermissions(incrementalProof.sourceLogin(), incrementalProof.targetLogin());
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
        if (!pauses) {
            listener.step("Writes on the source " + (options.mayPause() ? "cannot be paused" : "will not be paused")
                    + ", so you must stop the writing clients yourself. Wait until this command asks you to stop"
                    + " them.");
        }
        return options.withMayPause(pauses);
    }

    /** Merges the comparison results of several members. */
    private static VerifyResult merge(List<VerifyResult> results) {
        if (results.isEmpty()) {
            throw new IllegalStateException("Internal error: the cut-over ended without a comparison result");
        }
        return new VerifyResult(
                total(results, VerifyResult::keys),
                total(results, VerifyResult::differing),
                total(results, VerifyResult::unsettled),
                concat(results, VerifyResult::differences),
                concat(results, VerifyResult::unsettledKeys),
                concat(results, VerifyResult::functions),
                concat(results, VerifyResult::doubts),
                results.stream()
                        .map(VerifyResult::elapsed)
                        .max(Comparator.naturalOrder())
                        .orElse(Duration.ZERO));
    }

    private static long total(List<VerifyResult> results, ToLongFunction<VerifyResult> count) {
        return results.stream().mapToLong(count).sum();
    }

    private static <T> List<T> concat(List<VerifyResult> results, Function<VerifyResult, List<T>> items) {
        return results.stream().flatMap(result -> items.apply(result).stream()).toList();
    }

    /**
     * If a promotion (a cut-over after the loss of the source) is running, tells it whether the source still answers, and what is left in
     * the spool. On DRAIN the copy also stops receiving, until that request is gone. Returns whether there is a promotion.
     */
    boolean answerPromotion(ServerConnection metadataNode) throws RetryLaterException, InterruptedException {
        CopyParts parts = copy.parts();
        DrainRequest request = DrainRequest.read(metadataNode, parts.metadataKeys());
        copy.copier().setSuspended(request == DrainRequest.DRAIN);
        if (request == null) {
            return false;
        }
        if (request == DrainRequest.DRAIN) {
            copy.source().disconnectUnreachable(); // so that the drain does not wait for their timeouts
        }
        new DrainStatus(
                        DrainStatus.findReachedServer(copy.source().shards()),
                        copy.source().detectionTime(),
                        copy.copier().backlog(),
                        CutOverProgress.describe(copy.progress()))
                .write(metadataNode, new MemberKeys(parts.metadataKeys(), parts.options().member).drainStatusKey());
        return true;
    }
}
