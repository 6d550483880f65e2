package dev.lockstep.sync;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.copy.lifecycle.RunningCopy;
import dev.lockstep.sync.internal.copy.preflight.CheckRetrier;
import dev.lockstep.sync.internal.copy.preflight.DryRun;
import dev.lockstep.sync.internal.transfer.server.Clocks;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.SlotRange;
import dev.lockstep.topology.internal.NetworkThreads;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Keeps one deployment equal to another: copies all data of the source to the target, and then every change, until it is stopped.
 * A new copy needs a target without selected keys, unless {@link SyncSettings#existing} allows it to replace them.
 *
 * <pre>{@code
 * try (Sync sync = Sync.from(Deployment.parse("redis://10.0.0.1")).to(Deployment.parse("redis-cluster://10.1.0.1")).start()) {
 *     sync.awaitInStep(Duration.ofMinutes(10));
 * }
 * }</pre>
 *
 * <p>Nothing else may write to the target meanwhile, except for other {@link SyncSettings#copyName named copies}. If the process is
 * killed, at any moment, the same copy resumes when it is started again. The {@linkplain SyncSettings#spool spool folder}, which buffers
 * the source's writes, spares it a full copy. Thread-safe.
 */
public final class Sync implements AutoCloseable {
    private static final Clocks CLOCKS = new Clocks(System::nanoTime, System::currentTimeMillis);

    private final long startNanos;
    private final RunningCopy copy;

    /** Whether the caller's most recent wait was a successful {@link #awaitInStep}, so that {@link #close} finishes the copy. */
    private volatile boolean caughtUp;

    /** Names the source of a copy. {@link From#to} names the target. */
    public static From from(Deployment source) {
        return new From(source);
    }

    /** A copy whose target is still to be named. */
    public static final class From {

        private final Deployment source;

        private From(Deployment source) {
            this.source = source;
        }

        /** Names the target. */
        public SyncSettings to(Deployment target) {
            return SyncSettings.of(source, target);
        }
    }

    private Sync(SyncSettings settings) throws InterruptedException {
        this.startNanos = System.nanoTime();
        this.copy = RunningCopy.start(settings.source(), settings.target(), settings.options(), CLOCKS);
    }

    static Sync start(SyncSettings settings) {
        try {
            return new Sync(settings);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SyncException("Interrupted while starting sync", e);
        } catch (RuntimeException e) {
            throw SyncException.fromStartupFailure(e);
        }
    }

    /** Checks both sides, and changes nothing. */
    static Preflight preflight(SyncSettings settings) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess source = CheckRetrier.open(settings.source(), threads, "source");
                ServerAccess target = CheckRetrier.open(settings.target(), threads, "target")) {
            return new DryRun(source, target, settings.options(), CLOCKS).run();
        } catch (OperatorNeededException e) {
            throw SyncException.from(e);
        }
    }

    /**
     * The source slots that this process copies. These are all slots, unless several processes ({@link SyncSettings#member members}) divide
     * the source among them.
     */
    public List<SlotRange> slots() {
        return copy.slots();
    }

    /** The current progress. */
    public SyncProgress progress() {
        return new SyncProgress(Duration.ofNanos(System.nanoTime() - startNanos), copy.progress());
    }

    /**
     * Waits until the target is in sync: every shard has finished its full copy, and has caught up at least once with the source's last
     * known offset. That offset is read at the start, and then at each heartbeat.
     *
     * <p>A key-by-key copy, which reads changed keys instead of using PSYNC, has no such offsets. There this call requests a catch-up, and
     * waits until the changes made before the request are copied. After a timeout, the next call reuses the request, so that polling
     * succeeds. If the request has completed in between, it counts only for a poll: a call whose {@code timeout} is less than a second.
     *
     * @return false on timeout
     * @throws SyncException if the copy has ended; the message says why
     */
    public boolean awaitInStep(Duration timeout) throws InterruptedException {
        caughtUp = false;
        boolean inSync = copy.awaitInSync(timeout);
        caughtUp = inSync;
        return inSync;
    }

    /**
     * Waits until the copy fails, and reports its progress meanwhile.
     *
     * @param interval the time between two reports
     * @throws SyncException why the copy has ended
     */
    public void await(Duration interval, Consumer<SyncProgress> reports) throws InterruptedException {
        caughtUp = false;
        while (true) {
            copy.throwIfFailed();
            reports.accept(progress());
            Thread.sleep(interval.toMillis());
        }
    }

    /**
     * Ends the copy so that the application can switch to the target. Once the copy is in sync, this pauses writes at every source primary
     * and applies the remaining ones. Then {@code proof} checks that both sides are equal, a mark replaces the copy's metadata keys in the
     * target, and the source is closed to writes, unless it is {@linkplain SyncSettings#leaveSourceOpen left open}.
     *
     * <p>With {@link Verify#liveProof} the pause is short regardless of the number of keys: nearly all are compared before it, and metadata
     * keys that do not disturb the application are left for {@link #close} to remove.
     *
     * <p>If a step fails or this thread is interrupted, the source accepts writes again: immediately, or within 10 s at a primary that is
     * unreachable or that another client may also have paused. The copy continues unless it has ended. If this process dies, the source
     * accepts writes again within 10 s, unless the target was complete and marked. After a success, only {@link #close} remains to be called.
     *
     * @param hold how long the source's writes stay paused afterwards: zero, or at least 10 s
     * @param steps receives a progress message at each step
     * @throws SyncException if the cut-over was aborted, or the copy has ended
     */
    public CutOver cutOver(Duration hold, Proof proof, Consumer<String> steps) throws InterruptedException {
        caughtUp = false;
        return copy.cutOver(hold, proof, steps);
    }

    /**
     * Lets a {@link CutOverOrder}, such as that of {@code lockstep cut-over}, end this copy. The copy then polls the target for orders once
     * a second, and cuts over on a background thread. After a failed cut-over it continues, and accepts the next order. Call
     * {@link #awaitOrderedCutOver} to wait for the result.
     *
     * @param verify compares the copy's source and target, with the copy's filters and mappings
     * @param listener receives the same progress as the order's sender, and the reason for a failure
     * @throws IllegalStateException if the copy accepts orders already
     */
    public void acceptOrders(Verify verify, CutOverListener listener) {
        copy.acceptCutOverRequests(verify::liveProof, listener);
    }

    /**
     * Waits until an order has ended the copy with a successful cut-over. Then only {@link #close} remains to be called.
     *
     * @return empty on timeout
     * @throws SyncException if the copy has ended in another way
     * @throws IllegalStateException unless the copy {@link #acceptOrders accepts orders}
     */
    public Optional<OrderedCutOver> awaitOrderedCutOver(Duration timeout) throws InterruptedException {
        return copy.awaitRequestedCutOver(timeout);
    }

    /**
     * Stops the copy after the transactions in flight are committed. It can be started again from there.
     *
     * <p>If the caller's last wait was a successful {@link #awaitInStep} within the last ten minutes, the copy counts as finished rather
     * than interrupted. A {@link Backup} of the target is then not reported as {@linkplain BackupState#staleReason stale}.
     */
    @Override
    public void close() {
        if (caughtUp) {
            caughtUp = false;
            copy.finish();
        } else {
            copy.close();
        }
    }
}
