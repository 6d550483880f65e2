package dev.lockstep.sync;

import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.CutOverRun;
import dev.lockstep.sync.internal.copy.ShardCopies;
import dev.lockstep.sync.internal.copy.SourcePause;
import dev.lockstep.sync.internal.copy.SourceWatch;
import dev.lockstep.sync.internal.copy.TargetPreparation;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.CopyRecord;
import dev.lockstep.sync.internal.outlet.LeaseKeeper;
import dev.lockstep.sync.internal.preflight.CopyWay;
import dev.lockstep.sync.internal.preflight.KnownDeployment;
import dev.lockstep.sync.internal.preflight.PreflightRun;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.PsyncOffer;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import java.time.Duration;
import java.util.Deque;
import java.util.Iterator;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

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
    /* The keeper takes the target's lease for this process, and renews it. Each source shard has a spool, and a thread that copies
     * it. One event loop does nothing but fill the spools. */

    private static final Logger LOG = LoggerFactory.getLogger(Sync.class);
    private static final long LOOK_MILLIS = 20;

    private final long started = System.nanoTime();

    private final ServerAccess source;

    private final LeaseKeeper keeper;
    private final CopyContext context;
    private final SyncSettings settings;
    private final ShardCopies lanes;
    private final @Nullable SourceWatch watch;

    /** Closes what the constructor opened, last first. */
    private final Deque<Runnable> closers;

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

    private Sync(SyncSettings settings, Deque<Runnable> closers) throws InterruptedException {
        this.settings = settings;
        this.closers = closers;
        NetworkThreads threads = opened(NetworkThreads.start(), NetworkThreads::close);
        this.source = opened(ServerAccess.open(settings.source(), threads, "lockstep-source"), ServerAccess::close);
        ServerAccess target =
                opened(ServerAccess.open(settings.target(), threads, "lockstep-target"), ServerAccess::close);
        PreflightRun checks = new PreflightRun(source, target, settings.options(), System::currentTimeMillis);
        PsyncOffer offer = checks.offer();
        checks.require(offer);
        CopyEvents events = new CopyEvents(settings.options().listener);
        this.context = new CopyContext(
                target,
                settings.source().toString(),
                settings.options(),
                events::leftOut,
                System::nanoTime,
                System::currentTimeMillis);
        KnownDeployment known = checks.checkOtherCopies();
        this.keeper = opened(LeaseKeeper.start(context), LeaseKeeper::close);
        if (keeper.memory().lanes().isEmpty()
                || !known.isSourceOf(keeper.memory())) { // a copy that resumes checks each write
            checks.checkMapping(offer);
        }
        TargetPreparation preparation = new TargetPreparation(context, events, known);
        CopyRecord memory = preparation.prepare(keeper.memory());
        try {
            // A copy in the other direction may have begun at the same time.
            checks.checkOtherCopies();
        } catch (SyncException | OperatorNeededException e) {
            preparation.undo(memory);
            throw e;
        }
        this.lanes = opened(new ShardCopies(source, context, events), ShardCopies::close);
        CopyWay way = checks.way(offer, memory);
        if (way.isKeywise()) {
            lanes.beginKeywise(way);
        } else {
            Optional.ofNullable(way.obstacle(context.own())).ifPresent(obstacle -> LOG.warn("{}", obstacle));
            lanes.resume(memory.lanes());
        }
        this.watch = lanes.isSharded() && !way.isKeywise()
                ? opened(SourceWatch.start(lanes, context), SourceWatch::close)
                : null;
    }

    private <T> T opened(T resource, Consumer<T> close) {
        closers.push(() -> close.accept(resource));
        return resource;
    }

    static Sync start(SyncSettings settings) {
        Deque<Runnable> closers = new ConcurrentLinkedDeque<>();
        try {
            return new Sync(settings, closers);
        } catch (InterruptedException e) {
            runAll(closers.iterator());
            Thread.currentThread().interrupt();
            throw new SyncException("Interrupted before the copy began", e);
        } catch (RuntimeException e) {
            runAll(closers.iterator());
            throw SyncException.atStart(e);
        }
    }

    /** Checks both sides, and changes nothing. */
    static Preflight preflight(SyncSettings settings) throws InterruptedException {
        try (NetworkThreads threads = NetworkThreads.start();
                ServerAccess source = ServerAccess.open(settings.source(), threads, "lockstep-source");
                ServerAccess target = ServerAccess.open(settings.target(), threads, "lockstep-target")) {
            return new PreflightRun(source, target, settings.options(), System::currentTimeMillis).run();
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }

    /** The current progress. */
    public SyncProgress progress() {
        return new SyncProgress(Duration.ofNanos(System.nanoTime() - started), lanes.progress());
    }

    /**
     * Waits until the target follows every shard of the source, and has once held everything that the source was last seen to have
     * written. The source is asked at the start, and then at each heartbeat. A source that is copied key by key is asked at this call,
     * unless an earlier call has returned false: this one takes over its question then, so that polling succeeds. If the answer came
     * between the two calls, only a bound of less than a second accepts it.
     *
     * @return false if the bound passed first
     * @throws SyncException if the copy has ended; the message says why
     */
    public boolean awaitInStep(Duration bound) throws InterruptedException {
        BooleanSupplier inStep = lanes.inStep(bound);
        long until = System.nanoTime() + bound.toNanos();
        while (!inStep.getAsBoolean()) {
            throwFailure();
            if (System.nanoTime() - until > 0) {
                return false;
            }
            Thread.sleep(LOOK_MILLIS);
        }
        return true;
    }

    /**
     * Waits until the copy fails, and reports its progress meanwhile.
     *
     * @param every the time between two reports
     * @throws SyncException why the copy has ended
     */
    public void await(Duration every, Consumer<SyncProgress> told) throws InterruptedException {
        while (true) {
            throwFailure();
            told.accept(progress());
            Thread.sleep(every.toMillis());
        }
    }

    /**
     * Ends the copy so that the application can switch to the target. Once the copy is in step, this pauses writes at every primary
     * of the source, and applies the rest. Then {@code proof} checks that both sides are equal, and the copy's own keys are removed
     * from the target. The source's writes stay paused for a while, in which the application must be pointed to the target.
     *
     * <p>With {@link dev.lockstep.sync.verify.Verify#liveProof} the pause is short, however many keys there are: nearly all are compared
     * before it, and {@link #close} removes those own keys that do not disturb the application.
     *
     * <p>If a step fails, or this thread is interrupted, the source accepts writes again: at once, or within 10 s at a primary that
     * cannot be reached. The copy continues unless it has ended. If this process dies meanwhile, the source accepts writes again
     * within 10 s, or after {@code hold} if that had begun. After a success only {@link #close} is left to do.
     *
     * @param hold how long the source's writes stay paused afterwards; at least 10 s
     * @param told receives a line for the user at each step
     * @throws SyncException if the cut-over was called off, or the copy has ended
     */
    public CutOver cutOver(Duration hold, Proof proof, Consumer<String> told) throws InterruptedException {
        CutOverRun.Copy copy = new CutOverRun.Copy() {
            @Override
            public void awaitInStep() throws InterruptedException {
                boolean inStep = false;
                while (!inStep) {
                    inStep = Sync.this.awaitInStep(settings.target().timeout());
                }
            }

            @Override
            public void end() {
                endLanes();
            }
        };
        SourcePause pause = new SourcePause(source, !settings.options().writesStopped, System::nanoTime);
        CutOverRun run = new CutOverRun(lanes, keeper, context, copy, pause, told);
        boolean done = false;
        try (pause) {
            CutOver end = run.run(proof, hold);
            done = end.done();
            return end;
        } catch (OperatorNeededException e) {
            throw e.forUser();
        } finally {
            if (done) {
                closers.push(run::close);
            } else {
                run.close();
            }
        }
    }

    private void throwFailure() {
        try {
            keeper.throwFailure();
            lanes.throwFailure();
            if (watch != null) {
                watch.throwFailure();
            }
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
    }

    /** Stops the copy after the transactions in flight are committed. It can be started again from there. */
    @Override
    public void close() {
        runAll(closers.iterator());
    }

    private void endLanes() {
        if (watch != null) {
            watch.close();
        }
        lanes.close();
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
