package dev.lockstep.sync;

import dev.lockstep.sync.internal.copy.RunningCopy;
import dev.lockstep.sync.internal.preflight.DryRun;
import dev.lockstep.sync.internal.preflight.Waiting;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.verify.Verify;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Keeps one deployment equal to another: copies all data of the source to the target, and then every change, until it is stopped.
 * Keys that only the target has are removed.
 *
 * <pre>{@code
 * try (Sync sync = Sync.from(Deployment.parse("redis://10.0.0.1")).to(Deployment.parse("redis-cluster://10.1.0.1")).start()) {
 *     sync.awaitInStep(Duration.ofMinutes(10));
 * }
 * }</pre>
 *
 * <p>Nothing else may write to the target meanwhile, except for other {@link SyncSettings#copyName named copies}. If the process is
 * killed, at any moment, the same copy resumes when it is started again. Its spool folder spares it a full copy. Thread-safe.
 */
public final class Sync implements AutoCloseable {
    private final long started;
    private final RunningCopy copy;

    /** Whether the caller last waited for the copy to catch up, with success. */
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
        this.started = System.nanoTime();
        this.copy = RunningCopy.start(
                settings.source(), settings.target(), settings.options(), System::nanoTime, System::currentTimeMillis);
    }

    static Sync start(SyncSettings settings) {
        try {
            return new Sync(settings);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new SyncException("Interrupted before the copy began", e);
        } catch (RuntimeException e) {
            throw SyncException.atStart(e);
        }
    }

    /** Checks both sides, and changes nothing. */
    static Preflight preflight(SyncSettings settings) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess source = Waiting.open(settings.source(), threads, "source");
                ServerAccess target = Waiting.open(settings.target(), threads, "target")) {
            return new DryRun(source, target, settings.options(), System::currentTimeMillis).run();
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }

    /** The slots of the source that this process copies: all, unless it is a {@link SyncSettings#member member}. */
    public List<SlotRange> slots() {
        return copy.slots();
    }

    /** The current progress. */
    public SyncProgress progress() {
        return new SyncProgress(Duration.ofNanos(System.nanoTime() - started), copy.progress());
    }

    /**
     * Waits until the target follows every shard of the source, and has once held everything that the source was last seen to have
     * written. The source is asked at the start, and then at each heartbeat. A source that is copied key by key is asked at this call,
     * unless an earlier call has returned false: this one takes over its request then, so that polling succeeds. If the answer came
     * between the two calls, only a bound of less than a second accepts it.
     *
     * @return false if the bound passed first
     * @throws SyncException if the copy has ended; the message says why
     */
    public boolean awaitInStep(Duration bound) throws InterruptedException {
        caughtUp = false;
        boolean inStep = copy.awaitInStep(bound);
        caughtUp = inStep;
        return inStep;
    }

    /**
     * Waits until the copy fails, and reports its progress meanwhile.
     *
     * @param every the time between two reports
     * @throws SyncException why the copy has ended
     */
    public void await(Duration every, Consumer<SyncProgress> reports) throws InterruptedException {
        caughtUp = false;
        while (true) {
            copy.throwFailure();
            reports.accept(progress());
            Thread.sleep(every.toMillis());
        }
    }

    /**
     * Ends the copy so that the application can switch to the target. Once the copy is in step, this pauses writes at every primary
     * of the source, and applies the rest. Then {@code proof} checks that both sides are equal, and the copy's own keys are removed
     * from the target. The source's writes stay paused for a while, in which the application must be pointed to the target.
     *
     * <p>With {@link Verify#liveProof} the pause is short, however many keys there are: nearly all are compared
     * before it, and {@link #close} removes those own keys that do not disturb the application.
     *
     * <p>If a step fails, or this thread is interrupted, the source accepts writes again: at once, or within 10 s at a primary that
     * cannot be reached, or whose pause another client may share. The copy continues unless it has ended. If this process dies meanwhile,
     * the source accepts writes again within 10 s, or after {@code hold} if that had begun. After a success only {@link #close} is left to do.
     *
     * @param hold how long the source's writes stay paused afterwards; at least 10 s
     * @param steps receives a line for the user at each step
     * @throws SyncException if the cut-over was called off, or the copy has ended
     */
    public CutOver cutOver(Duration hold, Proof proof, Consumer<String> steps) throws InterruptedException {
        caughtUp = false;
        return copy.cutOver(hold, proof, steps);
    }

    /**
     * Lets a {@link CutOverOrder} end this copy, such as that of {@code lockstep cut-over}. The copy then asks the target once a second,
     * and cuts over on a thread of its own. If a cut-over fails, the copy goes on, and takes the next order. Call {@link
     * #awaitOrderedCutOver} to learn of the end.
     *
     * @param verify compares the copy's source and target, with the copy's filters and mappings
     * @param listener receives what the order's sender receives, and why a cut-over has failed
     * @throws IllegalStateException if the copy accepts orders already
     */
    public void acceptOrders(Verify verify, CutOverListener listener) {
        copy.acceptOrders(verify::liveProof, listener);
    }

    /**
     * Waits until an order has ended the copy by a successful cut-over. Then only {@link #close} is left to do.
     *
     * @return empty if the bound passed first
     * @throws SyncException if the copy has ended in another way
     * @throws IllegalStateException unless the copy {@link #acceptOrders accepts orders}
     */
    public Optional<OrderedCutOver> awaitOrderedCutOver(Duration bound) throws InterruptedException {
        return copy.awaitOrderedCutOver(bound);
    }

    /**
     * Stops the copy after the transactions in flight are committed. It can be started again from there. If the last wait was a
     * successful {@link #awaitInStep} within ten minutes, the copy counts as finished, and a backup of the target does not become stale.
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
