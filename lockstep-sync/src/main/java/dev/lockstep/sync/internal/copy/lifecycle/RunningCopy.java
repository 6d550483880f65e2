package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.ForeignWrites;
import dev.lockstep.sync.internal.copy.copier.IdleCopier;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.copy.cutover.AddressMoveGuard;
import dev.lockstep.sync.internal.copy.cutover.ControlledCopy;
import dev.lockstep.sync.internal.copy.cutover.CutOverCoordinator;
import dev.lockstep.sync.internal.copy.cutover.CutOverProgress;
import dev.lockstep.sync.internal.copy.cutover.CutOverRequest;
import dev.lockstep.sync.internal.copy.cutover.CutOverRequestReceiver;
import dev.lockstep.sync.internal.copy.cutover.CutOverTask;
import dev.lockstep.sync.internal.copy.cutover.TargetHandOver;
import dev.lockstep.sync.internal.copy.cutover.WriteStopMode;
import dev.lockstep.sync.internal.copy.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.copy.preflight.CheckRetrier;
import dev.lockstep.sync.internal.copy.preflight.CopyMethod;
import dev.lockstep.sync.internal.copy.psync.PsyncCopier;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.state.CopyLiveness;
import dev.lockstep.sync.internal.transfer.state.CopyOptions;
import dev.lockstep.sync.internal.transfer.state.CopyRecord;
import dev.lockstep.sync.internal.transfer.state.LeaseKeeper;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNode;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.time.Instant;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The implementation behind {@code Sync}. It connects to source and target, acquires the lease that keeps other writers out, starts the
 * copier, and runs the cut-over that hands the target to the application. It may be one of several members that share a copy. Thread-safe.
 */
public final class RunningCopy implements ControlledCopy, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(RunningCopy.class);
    private static final long POLL_MILLIS = 20;

    /** A copy that is closed longer than this after it caught up is not finished, but a standby that was meant to keep running. */
    private static final Duration FINISH_WINDOW = Duration.ofMinutes(10);

    private final ServerAccess source;
    /** Detects that the application writes to another primary than the one being copied. */
    private final AbandonmentWatcher abandonmentWatcher;

    private final CopyParts parts;
    private final LeaseKeeper leaseKeeper;
    private final CopyEvents events;
    private final CopyMethod copyMethod;
    /** Transfers the data: by PSYNC, or key by key ("keywise"). It is replaced if the copy resumes after a failed cut-over. */
    private volatile SourceCopier copier;

    /** Closes what the constructor opened, last first. */
    private final Deque<Runnable> closers;

    private final AtomicBoolean isCuttingOver = new AtomicBoolean();
    /** The progress when a cut-over stopped the copier, which would now report its own end as a problem; null while the copier runs. */
    private volatile @Nullable List<SyncProgress.Lane> progressAtStop;

    /** Why a failed cut-over has ended the copy; null if none has. */
    private volatile @Nullable String endReason;

    private volatile boolean expectsLeaseRemoval; // in a cut-over, member 0 deletes the other members' leases
    private volatile boolean mustMarkFinished;
    private volatile long lastInSyncNanos;
    private volatile @Nullable CutOverRequestReceiver requestReceiver;

    public static RunningCopy start(Deployment source, Deployment target, CopyOptions options, Clocks clocks)
            throws InterruptedException {
        Deque<Runnable> closers = new ConcurrentLinkedDeque<>();
        try {
            return new RunningCopy(source, target, options, clocks, closers);
        } catch (InterruptedException | RuntimeException e) {
            runAll(closers.iterator());
            throw e;
        }
    }

    private RunningCopy(
            Deployment sourceDeployment,
            Deployment targetDeployment,
            CopyOptions options,
            Clocks clocks,
            Deque<Runnable> closers)
            throws InterruptedException {
        this.closers = closers;
        LOG.debug("Connecting to the source and the target");
        NetworkThreads threads = closeOnShutdown(NetworkThreads.start(), NetworkThreads::close);
        this.source = closeOnShutdown(CheckRetrier.open(sourceDeployment, threads, "source"), ServerAccess::close);
        this.abandonmentWatcher =
                closeOnShutdown(AbandonmentWatcher.start(source, "sync", clocks.nanos()), AbandonmentWatcher::close);
        ServerAccess target =
                closeOnShutdown(CheckRetrier.open(targetDeployment, threads, "target"), ServerAccess::close);
        this.events = new CopyEvents(options.listener);
        LOG.debug("Running the preflight checks, and acquiring the write lock on the target");
        CopyStartup.Result startup = new CopyStartup(source, target, options, events, clocks).start();
        this.leaseKeeper = closeOnShutdown(startup.leaseKeeper(), LeaseKeeper::close);
        this.parts = startup.parts();
        this.copyMethod = startup.copyMethod();
        closers.push(this::markIfFinished);
        closers.push(this::recordStop);
        this.copier = startCopier(startup.storedRecord());
        if (ForeignWrites.areDetectable(parts.options())) {
            ForeignWriteMonitor monitor = new ForeignWriteMonitor(
                    parts.targetAccess(),
                    parts::newForeignWrites,
                    () -> isCuttingOver.get() ? List.of() : copier.progress());
            closeOnShutdown(monitor, ForeignWriteMonitor::close).start();
        }
    }

    private SourceCopier startCopier(CopyRecord stored) {
        if (parts.selection().slots().isEmpty()) {
            LOG.warn(
                    "Sync process {} has nothing to copy and stays idle: all source shards are assigned to other sync"
                            + " processes (--member)",
                    parts.options().member);
            return new IdleCopier();
        }
        LOG.debug("Starting to copy {}", copyMethod.isKeywise() ? "key by key" : "by PSYNC");
        if (copyMethod.isKeywise()) {
            KeywiseCopier keywise = new KeywiseCopier(
                    source,
                    abandonmentWatcher,
                    parts,
                    events,
                    detection -> events.warnKeyByKey(
                            copyMethod.keywiseWarning(detection).toString()));
            closeOnShutdown(keywise, SourceCopier::close).start();
            return keywise;
        }
        Optional.ofNullable(copyMethod.blockingFinding(parts.metadataKeys()))
                .ifPresent(obstacle -> LOG.warn("{}", obstacle));
        PsyncCopier psync = new PsyncCopier(source, abandonmentWatcher, parts, events);
        closeOnShutdown(psync, SourceCopier::close).start(stored.shards());
        return psync;
    }

    private <T> T closeOnShutdown(T resource, Consumer<? super T> close) {
        closers.push(() -> close.accept(resource));
        return resource;
    }

    @Override
    public ServerAccess source() {
        return source;
    }

    @Override
    public CopyParts parts() {
        return parts;
    }

    @Override
    public TargetHandOver newHandOver() {
        String sourceUri = source.deployment().toString();
        return new TargetHandOver(
                leaseKeeper, parts.targetAccess(), parts.lease(), parts.options(), parts.clocks(), sourceUri);
    }

    @Override
    public SourceCopier copier() {
        return copier;
    }

    public List<SlotRange> slots() {
        return SlotRange.of(parts.selection().slots());
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        List<SyncProgress.Lane> last = progressAtStop;
        return last != null
                ? last
                : copier.progress().stream()
                        .map(lane -> SourceHealth.annotate(lane, source, abandonmentWatcher))
                        .toList();
    }

    @Override
    public void stopCopier() {
        progressAtStop = copier.progress();
        copier.close();
    }

    @Override
    public void expectLeaseRemoval() {
        expectsLeaseRemoval = true;
    }

    /** Restarts the copier after a cut-over failed late. Returns false if the copy cannot continue in this process. */
    private boolean resumeCopier() {
        Thread.interrupted(); // clear the interrupt that cancelled the cut-over; this thread ends anyway
        try (TargetNodes primaries = parts.targetAccess().connect()) {
            CopyRecord stored = new TargetStore(primaries).readCopyRecord();
            // Without records there is nothing to resume from: the cut-over has deleted them. A member detects that by
            // the check of its stored slot assignment instead.
            if (stored.shards().isEmpty() && parts.options().member.isOnly()) {
                return false;
            }
            copier = startCopier(stored);
            progressAtStop = null;
            return true;
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            LOG.warn("Cannot resume sync after the failed cut-over: {}", e.getMessage());
            return false;
        }
    }

    /** Waits until the target has caught up. Returns false on timeout. */
    public boolean awaitInSync(Duration timeout) throws InterruptedException {
        BooleanSupplier inSync = copier.inSyncCondition(timeout);
        long deadlineNanos = parts.nowNanos() + timeout.toNanos();
        while (abandonmentWatcher.problem() != null || !inSync.getAsBoolean()) {
            throwIfFailed();
            if (parts.nowNanos() - deadlineNanos > 0) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        lastInSyncNanos = parts.nowNanos();
        return true;
    }

    @Override
    public void awaitInSync(Consumer<String> progressLines) throws InterruptedException {
        while (!awaitInSync(REPORT_INTERVAL)) {
            if (abandonmentWatcher.problem() != null) {
                AddressMoveGuard.requireNotMoved(source, "source"); // throws if the address now leads to a new primary
            }
            progressLines.accept("Waiting until the target has caught up: " + CutOverProgress.describe(progress()));
        }
    }

    /**
     * Runs a cut-over for a caller in this process.
     *
     * @param hold how long the source's writes stay paused afterwards
     * @param proof checks that source and target are equal
     * @param progressLines receives a line for the user at each step
     */
    public CutOver cutOver(Duration hold, Proof proof, Consumer<String> progressLines) throws InterruptedException {
        if (!parts.options().member.isOnly()) {
            throw new SyncException("The sync process with --member " + parts.options().member
                    + " cannot cut over on its own. Call Sync.acceptOrders in every sync process, and request the"
                    + " cut-over with CutOverOrder or lockstep cut-over");
        }
        WriteStopMode stopMode = parts.options().writesStopped ? WriteStopMode.STOPPED : WriteStopMode.PAUSE;
        CutOverRequest.Options cutOverOptions = CutOverRequest.Options.DEFAULTS
                .withHold(hold)
                .withMayPause(stopMode == WriteStopMode.PAUSE)
                .withLeavesSourceOpen(parts.options().leavesSourceOpen);
        TargetHandOver handOver = newHandOver();
        CutOverListener listener = new CutOverListener() {
            @Override
            public void step(String line) {
                progressLines.accept(line);
            }
        };
        CutOverTask task = new CutOverCoordinator(this, handOver, cutOverOptions, stopMode, proof, listener, () -> {});
        return runCutOver(task, handOver);
    }

    @Override
    public CutOver runCutOver(CutOverTask task, TargetHandOver handOver) throws InterruptedException {
        if (!isCuttingOver.compareAndSet(false, true)) {
            throw new SyncException("A cut-over of this sync is already in progress or has completed");
        }
        Instant start = Instant.ofEpochMilli(parts.clocks().nowMillis());
        boolean done = false;
        try {
            CutOver result = task.run();
            done = result.done();
            return result;
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        } finally {
            if (done) {
                parts.lease().pin().onHandedOver(start); // keeps a restarted sync from overwriting the target
                closers.push(task::close);
            } else {
                undoCutOver(task, handOver);
            }
        }
    }

    private void undoCutOver(CutOverTask task, TargetHandOver handOver) {
        handOver.removeMark(); // it would keep later copies out
        task.close();
        parts.lease().membership().setOutlivesAssignment(false); // a member needs its slot assignment to write again
        expectsLeaseRemoval = false;
        boolean isCopierStopped = progressAtStop != null;
        if (isCopierStopped && !resumeCopier()) {
            endReason = "Copying had already stopped when the cut-over failed. " + handOver.recoveryAdvice();
        }
        isCuttingOver.set(false);
    }

    /** @param proofFactory creates the comparison of source and target, which passes its result to the given consumer */
    public synchronized void acceptCutOverRequests(
            Function<Consumer<VerifyResult>, Proof> proofFactory, CutOverListener listener) {
        if (requestReceiver != null) {
            throw new IllegalStateException("This sync already accepts cut-over requests");
        }
        CutOverRequestReceiver receiver = new CutOverRequestReceiver(this, proofFactory, listener);
        requestReceiver = receiver;
        receiver.start();
    }

    /** Returns empty on timeout. */
    public Optional<OrderedCutOver> awaitRequestedCutOver(Duration timeout) throws InterruptedException {
        CutOverRequestReceiver receiver = requestReceiver;
        if (receiver == null) {
            throw new IllegalStateException("This sync does not accept cut-over requests; call acceptOrders first");
        }
        long deadlineNanos = parts.nowNanos() + timeout.toNanos();
        while (!receiver.completion().isDone()) {
            throwIfFailed();
            if (parts.nowNanos() - deadlineNanos > 0) {
                return Optional.empty();
            }
            Thread.sleep(POLL_MILLIS);
        }
        return Optional.of(receiver.completion().join());
    }

    @Override
    public void throwIfFailed() {
        try {
            if (!expectsLeaseRemoval) {
                leaseKeeper.throwIfFailed();
            }
            copier.throwIfFailed();
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
        String reason = endReason;
        if (reason != null) {
            throw new SyncException(reason);
        }
    }

    /**
     * Closes a copy that was meant to end once it had caught up. Unless it has failed since, it is marked as finished, so that a backup of
     * the target does not report it as stopped.
     */
    public void finish() {
        try {
            throwIfFailed();
            boolean isStandby =
                    requestReceiver != null || parts.nowNanos() - lastInSyncNanos >= FINISH_WINDOW.toNanos();
            mustMarkFinished = !isStandby;
        } catch (RuntimeException e) {
            LOG.debug("Sync failed after it had caught up", e);
        }
        close();
    }

    /** Stores the target's statistics, by which the next start notices other clients' writes. */
    private void recordStop() {
        if (isCuttingOver.get() || !ForeignWrites.areDetectable(parts.options())) {
            return;
        }
        boolean interrupted = Thread.interrupted(); // as after Ctrl-C
        try {
            parts.lease().throwIfLost();
            try (TargetNodes primaries = parts.targetAccess().connect()) {
                parts.newForeignWrites(primaries).onStop();
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            LOG.debug("Cannot record the stop in the target: {}", e.getMessage());
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private void markIfFinished() {
        if (!mustMarkFinished) {
            return;
        }
        mustMarkFinished = false;
        try (TargetNode metadataNode = parts.targetAccess().connectToRecords()) {
            if (parts.lease().hasOwnDataId(metadataNode.connection())) { // it is still the copy's target
                CopyLiveness.markFinished(metadataNode.connection(), parts.metadataKeys(), parts.options().member);
            }
        } catch (RetryLaterException | OperatorNeededException e) {
            LOG.warn(
                    "Cannot mark the sync as finished on the target: {}. If you back up the target, that backup will"
                            + " be reported as stale",
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        // First, because a requested cut-over may still add a closer.
        Optional.ofNullable(requestReceiver).ifPresent(CutOverRequestReceiver::close);
        runAll(closers.iterator());
    }

    /** Runs all of them, even if one throws. */
    private static void runAll(Iterator<Runnable> closers) {
        if (closers.hasNext()) {
            try {
                closers.next().run();
            } finally {
                runAll(closers);
            }
        }
    }
}
