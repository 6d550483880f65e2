package dev.lockstep.sync.internal.copy;

import dev.lockstep.sync.CutOver;
import dev.lockstep.sync.CutOverListener;
import dev.lockstep.sync.OrderedCutOver;
import dev.lockstep.sync.Proof;
import dev.lockstep.sync.SyncException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.IdleCopier;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.keywise.KeywiseCopier;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.CopyLiveness;
import dev.lockstep.sync.internal.sink.CopyOptions;
import dev.lockstep.sync.internal.sink.CopyRecord;
import dev.lockstep.sync.internal.sink.LeaseKeeper;
import dev.lockstep.sync.internal.sink.TargetNode;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.TargetStore;
import dev.lockstep.sync.internal.preflight.CopyWay;
import dev.lockstep.sync.internal.preflight.Waiting;
import dev.lockstep.sync.internal.psync.PsyncCopier;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.verify.VerifyResult;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A copy from its checks to its end: it opens both sides, takes the target's lease, and starts the copier. Thread-safe. */
public final class RunningCopy implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(RunningCopy.class);
    private static final long POLL_MILLIS = 20;
    static final Duration REPORT_EVERY = Duration.ofSeconds(5);

    /** A copy that runs on for longer after it has caught up is a standby. */
    private static final Duration FINISH_WITHIN = Duration.ofMinutes(10);

    private final ServerAccess source;
    private final AbandonmentWatcher abandonment;
    private final CopyContext context;
    private final LeaseKeeper keeper;
    private final CopyEvents events;
    private final CopyWay way;
    private volatile SourceCopier copier;

    /** Closes what the constructor opened, last first. */
    private final Deque<Runnable> closers;

    private final AtomicBoolean isCuttingOver = new AtomicBoolean();
    /** The progress when a cut-over stopped the copier, which would then report its own end as a problem. Null while it runs. */
    private volatile @Nullable List<SyncProgress.Lane> lastProgress;

    /** Why a failed cut-over has ended the copy; null if none has. */
    private volatile @Nullable String endedBecause;

    private volatile boolean expectsEndOfLease;
    private volatile boolean finished;
    private volatile long inStepAt;
    private volatile @Nullable OrderReceiver orders;

    /**
     * @param clock monotonic nanoseconds
     * @param wallClock milliseconds since 1970
     */
    public static RunningCopy start(
            Deployment source, Deployment target, CopyOptions options, LongSupplier clock, LongSupplier wallClock)
            throws InterruptedException {
        Deque<Runnable> closers = new ConcurrentLinkedDeque<>();
        try {
            return new RunningCopy(source, target, options, clock, wallClock, closers);
        } catch (InterruptedException | RuntimeException e) {
            runAll(closers.iterator());
            throw e;
        }
    }

    private RunningCopy(
            Deployment from,
            Deployment to,
            CopyOptions options,
            LongSupplier clock,
            LongSupplier wallClock,
            Deque<Runnable> closers)
            throws InterruptedException {
        this.closers = closers;
        LOG.debug("Connecting to the source and the target");
        NetworkThreads threads = opened(NetworkThreads.start(), NetworkThreads::close);
        this.source = opened(Waiting.open(from, threads, "source"), ServerAccess::close);
        this.abandonment = opened(AbandonmentWatcher.start(source, "sync", clock), AbandonmentWatcher::close);
        ServerAccess target = opened(Waiting.open(to, threads, "target"), ServerAccess::close);
        this.events = new CopyEvents(options.listener);
        LOG.debug("Running the preflight checks, and acquiring the lease of the target");
        CopyStart.Begun begun = new CopyStart(
                        source,
                        target,
                        options,
                        events,
                        chosen -> new CopyContext(target, from.toString(), chosen, events::leftOut, clock, wallClock))
                .begin();
        this.keeper = opened(begun.keeper(), LeaseKeeper::close);
        this.context = begun.context();
        this.way = begun.way();
        closers.push(this::markIfFinished);
        this.copier = startCopier(begun.stored());
    }

    private SourceCopier startCopier(CopyRecord stored) {
        if (context.selection().slots().isEmpty()) {
            LOG.warn(
                    "Member {} has nothing to copy: the source had fewer shards than members",
                    context.options().member);
            return new IdleCopier();
        }
        LOG.debug("Starting to copy {}", way.isKeywise() ? "key by key" : "by PSYNC");
        if (way.isKeywise()) {
            KeywiseCopier keywise = new KeywiseCopier(
                    source,
                    abandonment,
                    context,
                    events,
                    detection -> events.keyByKey(way.warning(detection).toString()));
            opened(keywise, SourceCopier::close).start();
            return keywise;
        }
        Optional.ofNullable(way.obstacle(context.own())).ifPresent(obstacle -> LOG.warn("{}", obstacle));
        PsyncCopier psync = new PsyncCopier(source, abandonment, context, events);
        opened(psync, SourceCopier::close).start(stored.shards());
        return psync;
    }

    private <T> T opened(T resource, Consumer<? super T> close) {
        closers.push(() -> close.accept(resource));
        return resource;
    }

    ServerAccess source() {
        return source;
    }

    CopyContext context() {
        return context;
    }

    LeaseKeeper keeper() {
        return keeper;
    }

    SourceCopier copier() {
        return copier;
    }

    public List<SlotRange> slots() {
        return SlotRange.of(context.selection().slots());
    }

    public List<SyncProgress.Lane> progress() {
        List<SyncProgress.Lane> last = lastProgress;
        return last != null
                ? last
                : copier.progress().stream()
                        .map(lane -> SourceTrouble.addedTo(lane, source, abandonment))
                        .toList();
    }

    void stopCopier() {
        lastProgress = copier.progress();
        copier.close();
    }

    /** For a member that has stopped its copier. Member 0 will remove its lease, which is no failure. */
    void expectEndOfLease() {
        expectsEndOfLease = true;
    }

    /** After a cut-over that has failed late. Returns false if the copy cannot go on in this process. */
    private boolean resumeCopier() {
        Thread.interrupted(); // it has called the cut-over off, and the thread of an order ends anyway
        try (TargetNodes primaries = context.connect()) {
            CopyRecord stored = new TargetStore(primaries).storedRecord();
            if (stored.shards().isEmpty() && context.options().member.isOnly()) { // a member has checked its deal
                return false;
            }
            copier = startCopier(stored);
            lastProgress = null;
            return true;
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            LOG.warn("The copy cannot go on after the cut-over: {}", e.getMessage());
            return false;
        }
    }

    /** Returns false if the bound passed first. */
    public boolean awaitInStep(Duration bound) throws InterruptedException {
        BooleanSupplier inStep = copier.inStep(bound);
        long until = context.now() + bound.toNanos();
        while (abandonment.problem() != null || !inStep.getAsBoolean()) {
            throwFailure();
            if (context.now() - until > 0) {
                return false;
            }
            Thread.sleep(POLL_MILLIS);
        }
        inStepAt = context.now();
        return true;
    }

    /** Waits without a time limit, and says every few seconds what the copy is doing. */
    void awaitInStep(Consumer<String> steps) throws InterruptedException {
        while (!awaitInStep(REPORT_EVERY)) {
            if (abandonment.problem() != null) {
                MovedAddress.requireNone(source, "source"); // waiting would not cure that
            }
            steps.accept("Waiting until the target has caught up: " + CutOverProgress.of(progress()));
        }
    }

    /** @param steps receives a line for the user at each step */
    public CutOver cutOver(Duration hold, Proof proof, Consumer<String> steps) throws InterruptedException {
        if (!context.options().member.isOnly()) {
            throw new SyncException("Member " + context.options().member + " cannot cut over by itself. Let all members"
                    + " accept orders, and give them one with CutOverOrder or lockstep cut-over");
        }
        WriteStop stop = context.options().writesStopped ? WriteStop.STOPPED : WriteStop.PAUSE;
        Order.Terms terms = new Order.Terms(hold, stop == WriteStop.PAUSE, false, Duration.ZERO);
        HandOver handOver = new HandOver(keeper, context, null);
        CutOverListener listener = new CutOverListener() {
            @Override
            public void step(String line) {
                steps.accept(line);
            }
        };
        return end(
                new CutOverRun(this, handOver, new OtherMembers(context, steps), terms, stop, proof, listener),
                handOver);
    }

    /** Runs a cut-over. If that fails, the copy goes on if it can. */
    CutOver end(Ending run, HandOver handOver) throws InterruptedException {
        if (!isCuttingOver.compareAndSet(false, true)) {
            throw new SyncException("Another cut-over of this copy is under way, or done");
        }
        boolean done = false;
        try {
            CutOver end = run.run();
            done = end.done();
            return end;
        } catch (OperatorNeededException e) {
            throw e.forUser();
        } finally {
            if (done) {
                closers.push(run::close);
            } else {
                handOver.removeMark();
                run.close();
                context.ownership().membership().outliveDeal(false);
                expectsEndOfLease = false;
                if (lastProgress != null && !(handOver.isOrdered() && resumeCopier())) {
                    endedBecause = "The cut-over had already stopped the copy when it failed. " + handOver.howToGoOn();
                }
                isCuttingOver.set(false);
            }
        }
    }

    /** @param proofs makes a live proof that hands its result to a consumer */
    public synchronized void acceptOrders(Function<Consumer<VerifyResult>, Proof> proofs, CutOverListener listener) {
        if (orders != null) {
            throw new IllegalStateException("This copy accepts orders already");
        }
        OrderReceiver receiver = new OrderReceiver(new OrderedCopy(this, proofs), context, listener);
        orders = receiver;
        receiver.start();
    }

    /** Empty if the bound passed first. */
    public Optional<OrderedCutOver> awaitOrderedCutOver(Duration bound) throws InterruptedException {
        OrderReceiver receiver = orders;
        if (receiver == null) {
            throw new IllegalStateException("This copy accepts no orders; call acceptOrders first");
        }
        long until = context.now() + bound.toNanos();
        while (!receiver.done().isDone()) {
            throwFailure();
            if (context.now() - until > 0) {
                return Optional.empty();
            }
            Thread.sleep(POLL_MILLIS);
        }
        return Optional.of(receiver.done().join());
    }

    /** @throws SyncException if the copy has ended */
    public void throwFailure() {
        try {
            if (!expectsEndOfLease) {
                keeper.throwFailure();
            }
            copier.throwFailure();
        } catch (OperatorNeededException e) {
            throw e.forUser();
        }
        String why = endedBecause;
        if (why != null) {
            throw new SyncException(why);
        }
    }

    /** Closes a copy that was meant to end once it had caught up. Unless it has failed since, a backup of the target does not miss it. */
    public void finish() {
        try {
            throwFailure();
            finished = orders == null && context.now() - inStepAt < FINISH_WITHIN.toNanos();
        } catch (RuntimeException e) {
            LOG.debug("The copy has failed after it had caught up", e);
        }
        close();
    }

    private void markIfFinished() {
        if (!finished) {
            return;
        }
        finished = false;
        try (TargetNode records = context.connectToRecords()) {
            CopyLiveness.markFinished(records.connection(), context.own(), context.options().member);
        } catch (RetryLaterException | OperatorNeededException e) {
            LOG.warn(
                    "The end of the copy could not be recorded, so a backup of the target will report it as stopped: {}",
                    e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        // First, because the cut-over of an order may still add a closer.
        Optional.ofNullable(orders).ifPresent(OrderReceiver::close);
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
