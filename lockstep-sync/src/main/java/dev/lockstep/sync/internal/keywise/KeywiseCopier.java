package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copier.CopyEvents;
import dev.lockstep.sync.internal.copier.CopyThread;
import dev.lockstep.sync.internal.copier.ShardProgress;
import dev.lockstep.sync.internal.copier.SourceCopier;
import dev.lockstep.sync.internal.outlet.CopyContext;
import dev.lockstep.sync.internal.outlet.ShardRecord;
import dev.lockstep.sync.internal.outlet.TargetNodes;
import dev.lockstep.sync.internal.outlet.Throttle;
import dev.lockstep.sync.internal.server.ServerAccess;
import dev.lockstep.sync.internal.source.ChangeDetection;
import dev.lockstep.sync.internal.trouble.DivergenceException;
import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The copy key by key of a whole source, on one thread. */
public final class KeywiseCopier extends CopyThread implements SourceCopier {

    /* One thread reads and writes for all shards. So the values of a key arrive in the source's order, wherever its slot moves. Each
     * session begins with a round. */

    private static final long MOST_MARK_BYTES = 256L << 20;

    /** A caller of {@link #inStep} with a shorter bound is taken to be polling. */
    private static final Duration POLLING_BOUND = Duration.ofSeconds(1);

    /** A caller of {@link #inStep}, who gives up at {@code until}. */
    private record Waiter(CompletableFuture<Void> answer, long until) {
        boolean hasGivenUp(long now) {
            return now - until >= 0;
        }
    }

    /**
     * What all sessions share.
     *
     * @param throttle limits the reads, and so the writes
     * @param heapBytes the size of the heap; the marks, the digests and single values may each take a share
     */
    record Setup(
            ServerAccess source,
            CopyContext context,
            Throttle throttle,
            long heapBytes,
            KeywiseProgress progress,
            DumpBudget budget,
            HotKeys hotKeys) {}

    private final Setup setup;
    private final Consumer<ChangeDetection> announce;
    private final Marks marks;
    private final Set<CompletableFuture<Void>> requests = ConcurrentHashMap.newKeySet();
    private volatile @Nullable RuntimeException endedWith;
    private boolean feedsMissedChange;
    private ChangeDetection.@Nullable Kind announced;
    private long liveSessions;

    /** The callers that have not seen their answer yet. Guarded by this. */
    private final List<Waiter> waiters = new ArrayList<>();

    /** @param announce receives how the copy learns of changes: at first, and whenever that changes */
    public KeywiseCopier(
            ServerAccess source, CopyContext context, CopyEvents events, Consumer<ChangeDetection> announce) {
        super("lockstep-copy-keywise", "The source");
        long heapBytes = Runtime.getRuntime().maxMemory();
        this.marks = new Marks(Math.min(MOST_MARK_BYTES, heapBytes / 8), context::now);
        this.setup = new Setup(
                source,
                context,
                context.options().newThrottle(context::now),
                heapBytes,
                new KeywiseProgress(source, marks, context::now, events),
                new DumpBudget(),
                new HotKeys());
        this.announce = announce;
    }

    /**
     * Completes, on the copy's thread, when the target holds all that was written to the source before this call. It survives retries, has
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
        marks.wake();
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
            connectAndCopy();
        } catch (RetryLaterException | DivergenceException e) {
            if (!isStopped()) {
                setup.progress().phase(ShardRecord.Phase.DIVERGED, null);
            }
            throw new RetryLaterException(String.valueOf(e.getMessage()));
        }
    }

    private void connectAndCopy() throws RetryLaterException, InterruptedException {
        try (SourcePrimaries source = new SourcePrimaries(setup.source());
                TargetNodes target = setup.context().connect()) {
            source.connect();
            ChangeDetection detection = ChangeDetection.offeredBy(setup.source(), source.addresses());
            if (detection.kind() != announced) {
                announced = detection.kind();
                announce.accept(detection);
            }
            setup.context().wipe().runIfDue(target);
            marks.dropAll();
            KeywiseSession session = new KeywiseSession(setup, source, target, detection, marks, requests);
            try (session) {
                if (feedsMissedChange) {
                    session.distrustFeeds();
                }
                session.run();
            } finally {
                feedsMissedChange |= session.hasFoundUnreportedChange();
                liveSessions += session.hasBeenLive() ? 1 : 0;
            }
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
        return KeywiseRecords.SHARD_NUMBER;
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
