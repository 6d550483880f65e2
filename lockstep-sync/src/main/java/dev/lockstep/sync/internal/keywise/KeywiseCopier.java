package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.CopyThread;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.sink.Throttle;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.failure.DivergenceException;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The copy key by key of a whole source, or of a member's share of it. */
public final class KeywiseCopier extends CopyThread implements SourceCopier {

    /* Each slot has one worker, which reads and writes all its keys. So the values of a key arrive in the source's order, wherever its
     * slot moves. Each session begins with a round. */

    /** A caller of {@link #inStep} with a shorter bound is taken to be polling. */
    private static final Duration POLLING_BOUND = Duration.ofSeconds(1);

    /** A caller of {@link #inStep}, who gives up at {@code until}. */
    private record Waiter(CompletableFuture<Void> answer, long until) {
        boolean hasGivenUp(long now) {
            return now - until >= 0;
        }
    }

    /**
     * What all sessions and workers share.
     *
     * @param throttle limits the reads, and so the writes
     * @param heapBytes the size of the heap; the marks, the digests and single values may each take a part
     * @param feedsMissedChange whether a round has found a change that no feed reported
     */
    record Setup(
            ServerAccess source,
            AbandonmentWatcher abandonment,
            CopyContext context,
            Throttle throttle,
            long heapBytes,
            KeywiseProgress progress,
            DumpBudget budget,
            HotKeys hotKeys,
            List<Share> shares,
            ValueRoom room,
            AtomicBoolean feedsMissedChange) {}

    private final Setup setup;
    private final Consumer<ChangeDetection> announce;

    private final Set<CompletableFuture<Void>> requests = ConcurrentHashMap.newKeySet();
    private volatile @Nullable RuntimeException endedWith;

    private ChangeDetection.@Nullable Kind announced;
    private long liveSessions;

    /** The callers that have not seen their answer yet. Guarded by this. */
    private final List<Waiter> waiters = new ArrayList<>();

    /** @param announce receives how the copy learns of changes: at first, and whenever that changes */
    public KeywiseCopier(
            ServerAccess source,
            AbandonmentWatcher abandonment,
            CopyContext context,
            CopyEvents events,
            Consumer<ChangeDetection> announce) {
        super("lockstep-copy-keywise", "The source");
        long heapBytes = Runtime.getRuntime().maxMemory();
        List<Share> shares = Share.deal(
                context.selection(), source.isSharded() ? source.shards() : List.of(), heapBytes, context::now);
        this.setup = new Setup(
                source,
                abandonment,
                context,
                context.options().newThrottle(context::now),
                heapBytes,
                new KeywiseProgress(source, context.selection(), shares, context::now, events),
                new DumpBudget(),
                new HotKeys(),
                shares,
                new ValueRoom(heapBytes),
                new AtomicBoolean());
        this.announce = announce;
    }

    /**
     * Completes, on a thread of the copy, when the target holds all that was written to the source before this call. It survives retries, has
     * no time limit, and fails if the copy ends. Thread-safe.
     *
     * <p>It is for a caller who has paused or stopped the source's writes: until it completes or is cancelled, large keys do not rest.
     */
    public CompletableFuture<Void> whenInStep() {
        return ask(new InStepRequests.Urgent());
    }

    /** How the copy learns of changes: NONE also while it does not trust its feeds, and null before it has connected. Thread-safe. */
    public ChangeDetection.@Nullable Kind changeDetection() {
        return setup.progress().detection();
    }

    /** Whether {@link #whenInStep} needs no round over all keys, unless something fails. Thread-safe. */
    public boolean seesAllChanges() {
        return setup.progress().seesAllChanges();
    }

    private CompletableFuture<Void> ask(CompletableFuture<Void> request) {
        requests.add(request);
        setup.shares().forEach(share -> share.marks().wake());
        RuntimeException why = endedWith;
        if (why != null) {
            request.completeExceptionally(why);
        }
        return request;
    }

    /**
     * As {@link #whenInStep}, but large keys rest, and the caller gives up after this bound. A round may take longer than any bound, so
     * the next caller takes over a request that was given up. If that request was completed between the two calls, the answer may be
     * stale, and only a caller who polls gets it.
     */
    @Override
    public synchronized BooleanSupplier inStep(Duration bound) {
        long now = setup.context().now();
        if (bound.compareTo(POLLING_BOUND) >= 0) {
            waiters.removeIf(each -> each.hasGivenUp(now) && each.answer().isDone());
        }
        Optional<Waiter> abandoned =
                waiters.stream().filter(each -> each.hasGivenUp(now)).findFirst();
        abandoned.ifPresent(waiters::remove);
        Waiter own = new Waiter(
                abandoned.map(Waiter::answer).orElseGet(() -> ask(new CompletableFuture<>())), now + bound.toNanos());
        waiters.add(own);
        return () -> isAnswered(own);
    }

    private synchronized boolean isAnswered(Waiter waiter) {
        boolean answered = waiter.answer().isDone() && !waiter.answer().isCompletedExceptionally();
        if (answered) {
            waiters.remove(waiter);
        }
        return answered;
    }

    @Override
    protected void runSession() throws RetryLaterException, InterruptedException {
        allowInterrupt();
        try {
            setup.abandonment().checkNotFlushed(true);
            connectAndCopy();
        } catch (RetryLaterException | DivergenceException e) {
            if (!isStopped()) {
                setup.progress().setback();
            }
            throw new RetryLaterException(String.valueOf(e.getMessage()));
        }
    }

    @SuppressWarnings("try") // several workers have their own connections, so the source is closed early
    private void connectAndCopy() throws RetryLaterException, InterruptedException {
        List<KeywiseSession> sessions = new ArrayList<>();
        try (SourcePrimaries source = new SourcePrimaries(
                        setup.source(), setup.context().selection().slots());
                TargetNodes target = setup.context().connect()) {
            source.connect();
            ChangeDetection detection = ChangeDetection.offeredBy(setup.source(), source.addresses());
            if (detection.kind() != announced) {
                announced = detection.kind();
                announce.accept(detection);
            }
            setup.context().wipe().runIfDue(target);
            Crew crew = new Crew(setup, target);
            try {
                for (Share share : setup.shares()) {
                    share.marks().dropAll();
                    sessions.add(
                            crew.size() == 1
                                    ? new KeywiseSession(setup, crew, share, source, target, detection, requests)
                                    : connect(
                                            crew,
                                            share,
                                            sessions.isEmpty()
                                                    ? target
                                                    : setup.context().connect(),
                                            detection));
                }
                source.check();
                crew.begin(source);
                if (crew.size() > 1) {
                    source.close();
                }
                crew.run(sessions);
            } finally {
                sessions.forEach(KeywiseSession::close);
                liveSessions += crew.isLive() ? 1 : 0;
            }
        }
    }

    /** @param target is closed with the session, or if that cannot be made */
    private KeywiseSession connect(Crew crew, Share share, TargetNodes target, ChangeDetection detection)
            throws RetryLaterException, InterruptedException {
        SourcePrimaries source =
                new SourcePrimaries(setup.source(), share.selection().slots());
        try {
            source.connect();
            return new KeywiseSession(setup, crew, share, source, target, detection, requests);
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            source.close();
            target.close();
            throw e;
        }
    }

    @Override
    protected long achieved() {
        return liveSessions;
    }

    @Override
    protected List<ShardProgress> shards() {
        return setup.progress().all();
    }

    @Override
    protected void ended(@Nullable RuntimeException why) {
        RuntimeException failure = isStopped() ? null : why; // the interrupt of a stop may cause any exception
        super.ended(failure);
        RuntimeException reason = failure != null ? failure : new OperatorNeededException("The copy was stopped");
        endedWith = reason;
        requests.forEach(request -> request.completeExceptionally(reason));
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        return setup.progress().lanes();
    }

    @Override
    public int numberOf(String shard) {
        return KeywiseRecords.numberOf(setup.context().options().member);
    }

    @Override
    public void close() {
        stopAll(List.of(this), setup.context().timeout());
    }

    @Override
    public String toString() {
        return "The copy key by key";
    }
}
