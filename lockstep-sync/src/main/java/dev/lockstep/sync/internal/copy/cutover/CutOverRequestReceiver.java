package dev.lockstep.sync.internal.copy.cutover;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.Member;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.verify.VerifyResult;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls the target for {@link CutOverRequest}s addressed to this process, executes them one at a time, and writes their status back. They
 * come from the operator, or from the leader if this process is a follower. Between requests it answers a promotion, which ends the copy
 * without the source. Thread-safe.
 */
public final class CutOverRequestReceiver implements AutoCloseable {
    /* One thread communicates with the target, and another runs the cut-over. So the status is renewed during even the longest step, and a
     * cancellation interrupts any step. */

    private static final Logger LOG = LoggerFactory.getLogger(CutOverRequestReceiver.class);
    private static final long IDLE_POLL_MILLIS = 1_000;
    private static final long ACTIVE_POLL_MILLIS = 200;

    /** Short, because the source is paused while an instruction from the leader is in transit. */
    private static final long FOLLOWER_POLL_MILLIS = 20;
    /** A failover or flush of the target may remove the request until its sender renews it. */
    private static final Duration MISSING_REQUEST_TIMEOUT = Duration.ofSeconds(5);

    /** A healthy sender renews its request every second. */
    private static final Duration MAX_REQUEST_AGE = Duration.ofSeconds(2);

    private static final Duration FINAL_STATUS_TIMEOUT = Duration.ofSeconds(10);

    private final ControlledCopy copy;
    private final CutOverRequestHandler handler;
    private final Member member;
    private final Clocks clocks;
    private final CutOverListener listener;
    /** Accesses the two expiring keys in the target that hold the request and its status. */
    private final CutOverMailbox mailbox;

    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-orders").unstarted(this::runPollLoop);
    private final Semaphore wakeUp = new Semaphore(0);
    private final CompletableFuture<OrderedCutOver> completion = new CompletableFuture<>();

    /** The status of the current or last request. Its ID is empty before the first request. */
    private volatile CutOverStatus status = CutOverStatus.accepted("");
    /** Why the running cut-over is interrupted; null if it is not. */
    private volatile @Nullable String cancelReason;

    private volatile MemberInstruction instruction = MemberInstruction.INITIAL;
    /** Whether the operator's command has just renewed its request, and so is alive. Only the leader needs to know. */
    private volatile boolean isRequestRenewed;

    private volatile boolean isClosing;
    private long requestSeenNanos;
    private String lastProblem = "";

    /** @param proofFactory creates the comparison of source and target, which passes its result to the given consumer */
    public CutOverRequestReceiver(
            ControlledCopy copy, Function<Consumer<VerifyResult>, Proof> proofFactory, CutOverListener listener) {
        CopyParts parts = copy.parts();
        this.copy = copy;
        this.handler = new CutOverRequestHandler(copy, proofFactory);
        this.member = parts.options().member;
        this.clocks = parts.clocks();
        this.listener = listener;
        this.mailbox = new CutOverMailbox(parts.targetAccess().servers(), parts.metadataKeys(), member);
    }

    public void start() {
        thread.start();
    }

    /** Completes once a cut-over has succeeded, and its sender has had the chance to learn of it. */
    public CompletableFuture<OrderedCutOver> completion() {
        return completion;
    }

    private void runPollLoop() {
        try (mailbox) {
            while (!isClosing && !completion.isDone()) {
                boolean isPromoting = answerPromotion();
                CutOverRequest request = isPromoting ? null : acceptNextRequest();
                if (request == null) {
                    awaitWakeUp(isPromoting ? ACTIVE_POLL_MILLIS : IDLE_POLL_MILLIS);
                } else {
                    serve(request);
                }
            }
        } catch (InterruptedException e) {
            // The target is unresponsive, and the process is ending.
        }
    }

    private boolean answerPromotion() throws InterruptedException {
        try {
            return handler.answerPromotion(mailbox.connection());
        } catch (RetryLaterException | OperatorNeededException e) {
            onMailboxFailure(e);
            return false;
        }
    }

    /** Acknowledges and returns a new request for this process; null if there is none. */
    private @Nullable CutOverRequest acceptNextRequest() throws InterruptedException {
        try {
            CutOverRequest request = mailbox.readRequest();
            // A request names its recipient by the owner of the lease.
            if (request == null
                    || request.isCancelled()
                    || request.id().equals(status.requestId())
                    || !request.recipient().equals(copy.parts().lease().owner())) {
                return null;
            }
            mailbox.writeStatus(CutOverStatus.accepted(request.id()));
            status = CutOverStatus.accepted(request.id());
            return request;
        } catch (RetryLaterException | OperatorNeededException e) {
            onMailboxFailure(e);
            return null;
        }
    }

    /** Runs the cut-over on a worker thread, and publishes its status until it has ended. */
    private void serve(CutOverRequest request) throws InterruptedException {
        cancelReason = null;
        isRequestRenewed = false;
        instruction = request.instruction();
        Thread worker = Thread.ofPlatform().daemon().name("lockstep-cut-over").start(() -> execute(request));
        try {
            requestSeenNanos = clocks.nowNanos();
            while (!status.isFinal()) {
                heartbeat(request, worker);
                if (isClosing) {
                    cancel(worker, "sync is stopping");
                }
                awaitWakeUp(isFollower() ? FOLLOWER_POLL_MILLIS : ACTIVE_POLL_MILLIS);
            }
            writeFinalStatus();
        } finally {
            worker.interrupt();
            worker.join();
        }
        OrderedCutOver result = status.result();
        if (result != null && result.cutOver().done()) {
            completion.complete(result);
        }
    }

    /** Writes the status, picks up the leader's latest instruction, and cancels the worker if the request was withdrawn or has expired. */
    private void heartbeat(CutOverRequest request, Thread worker) throws InterruptedException {
        try {
            mailbox.writeStatus(status);
            isRequestRenewed = !isFollower() && mailbox.readRequestAge().compareTo(MAX_REQUEST_AGE) < 0;
            // A sender that has read the final status deletes its request, which is no reason to cancel.
            CutOverRequest current = status.isFinal() ? request : mailbox.readRequest();
            if (current != null && current.id().equals(request.id())) {
                requestSeenNanos = clocks.nowNanos();
                // A failover of the target may bring back an earlier instruction.
                if (current.instruction().sequence() > instruction.sequence()) {
                    instruction = current.instruction();
                }
                if (current.isCancelled()) {
                    cancel(worker, "the request was withdrawn");
                }
            } else if (clocks.nowNanos() - requestSeenNanos >= MISSING_REQUEST_TIMEOUT.toNanos()) {
                String sender =
                        isFollower() ? "the coordinating sync process (member 0)" : "the command that requested it";
                cancel(worker, sender + " has crashed, is hung, or cannot reach the target");
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            onMailboxFailure(e);
            requestSeenNanos = clocks.nowNanos(); // no timeout: the sender cannot renew its request either
        }
    }

    /** If the sender has died, {@link #heartbeat} interrupts the wait. */
    private void awaitRenewedRequest() throws InterruptedException {
        while (!isRequestRenewed) {
            Thread.sleep(FOLLOWER_POLL_MILLIS);
        }
    }

    private boolean isFollower() {
        return member.index() > 0;
    }

    private void cancel(Thread worker, String reason) {
        if (cancelReason == null) {
            cancelReason = reason;
            worker.interrupt();
        }
    }

    private void writeFinalStatus() throws InterruptedException {
        long startNanos = clocks.nowNanos();
        while (true) {
            try {
                mailbox.writeStatus(status);
                return;
            } catch (RetryLaterException | OperatorNeededException e) {
                onMailboxFailure(e);
                if (clocks.nowNanos() - startNanos > FINAL_STATUS_TIMEOUT.toNanos()) {
                    LOG.warn("Cannot report the result to the command that requested the cut-over: {}", e.getMessage());
                    return;
                }
                Thread.sleep(ACTIVE_POLL_MILLIS);
            }
        }
    }

    /** Runs on the worker thread. However it ends, even by an Error, it leaves a final status: a result or a failure. */
    private void execute(CutOverRequest request) {
        CutOverListener forwardingListener = new CutOverListener() {
            @Override
            public void step(String line) {
                updateStatus(current -> current.withLine(line));
                notifySafely(() -> listener.step(line));
            }

            @Override
            public void stopTheWriters() {
                updateStatus(CutOverStatus::withStopPrompt);
                notifySafely(listener::stopTheWriters);
            }
        };
        MemberCutOver.Leader leader = new MemberCutOver.Leader() {
            @Override
            public MemberInstruction latestInstruction() {
                return instruction;
            }

            @Override
            public void acknowledge(MemberInstruction.@Nullable Ack ack) {
                updateStatus(current -> current.withAck(ack));
            }
        };
        String failure = "The cut-over failed; see the output of sync";
        try {
            forwardingListener.step("Sync " + request.recipient() + " has accepted the cut-over request.");
            OrderedCutOver result =
                    handler.cutOver(request.options(), forwardingListener, this::awaitRenewedRequest, leader);
            if (!result.cutOver().done()) {
                notifySafely(() -> listener.step(
                        "The cut-over was aborted, because sync could not confirm that the target matches the source"
                                + " (result: "
                                + result.verification().verdict() + "). Sync keeps running."));
            }
            updateStatus(current -> current.withResult(result));
        } catch (InterruptedException | RuntimeException e) {
            String description = describeFailure(e);
            failure = description + ". " + describeCopyState(description);
        } finally {
            if (!status.isFinal()) {
                String reason = failure;
                notifySafely(() -> listener.step(reason + "."));
                updateStatus(current -> current.withFailure(reason));
            }
        }
    }

    private String describeFailure(Exception failure) {
        if (cancelReason != null
                && (failure instanceof InterruptedException || failure.getCause() instanceof InterruptedException)) {
            return isFollower()
                    ? "This sync process has aborted its part of the cut-over, because " + cancelReason
                    : "The cut-over was cancelled, because " + cancelReason
                            + ". The application can keep using the source";
        }
        if (!(failure instanceof SyncException)) {
            LOG.warn("The cut-over failed", failure);
        }
        return String.valueOf(failure.getMessage());
    }

    private String describeCopyState(String cutOverFailure) {
        try {
            copy.throwIfFailed();
            return isClosing ? "Start sync again to resume" : processLabel() + " keeps running";
        } catch (SyncException e) {
            String reason = String.valueOf(e.getMessage());
            return processLabel() + " has ended" + (cutOverFailure.contains(reason) ? "" : ". " + reason);
        }
    }

    private String processLabel() {
        return member.isOnly() ? "Sync" : "Sync process " + member;
    }

    /** Synchronized because the comparison's threads report progress too. */
    private synchronized void updateStatus(UnaryOperator<CutOverStatus> change) {
        status = change.apply(status);
        wakeUp.release();
    }

    private static void notifySafely(Runnable event) {
        try {
            event.run();
        } catch (RuntimeException e) {
            LOG.warn("A cut-over listener threw an exception", e);
        }
    }

    private void awaitWakeUp(long millis) throws InterruptedException {
        if (wakeUp.tryAcquire(millis, TimeUnit.MILLISECONDS)) {
            wakeUp.drainPermits();
        }
    }

    /** Logs only permanent errors. The copy itself reports an unreachable target. */
    private void onMailboxFailure(Exception problem) {
        mailbox.close();
        String text = String.valueOf(problem.getMessage());
        if (problem instanceof OperatorNeededException && !text.equals(lastProblem)) {
            LOG.warn("This sync cannot accept cut-over requests: {}", text);
            lastProblem = text;
        }
    }

    /** Cancels a running cut-over, and notifies the request's sender. */
    @Override
    public void close() {
        isClosing = true;
        wakeUp.release();
        boolean interrupted = Thread.interrupted();
        try {
            if (!status.requestId().isEmpty() && !completion.isDone()) {
                thread.join(FINAL_STATUS_TIMEOUT.toMillis()); // a request may still need its final status
            }
            thread.interrupt();
            thread.join();
        } catch (InterruptedException e) {
            thread.interrupt();
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
