package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.failure.DivergenceException;
import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.CopyEvents;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.copy.copier.CopyThread;
import dev.lockstep.sync.internal.copy.copier.ShardProgress;
import dev.lockstep.sync.internal.copy.copier.SourceCopier;
import dev.lockstep.sync.internal.transfer.server.ServerAccess;
import dev.lockstep.sync.internal.transfer.source.AbandonmentWatcher;
import dev.lockstep.sync.internal.transfer.source.ChangeDetection;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.Throttle;
import dev.lockstep.topology.Message;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs a key-by-key copy on its own thread: connects to both sides, and starts the workers. After any failure it reconnects, which starts a
 * new session. Other threads can ask it to catch up.
 */
public final class KeywiseCopier extends CopyThread implements SourceCopier {

    /* Each slot has one worker, which reads and writes all its keys. So the values of a key arrive in the source's order, wherever its
     * slot moves. Each session begins with a round. */

    private static final Duration POLLING_THRESHOLD = Duration.ofSeconds(1);

    /** A caller of {@link #inSyncCondition}: the catch-up request that it waits for, and when it gives up. */
    private record Waiter(CompletableFuture<Void> request, long deadlineNanos) {
        boolean hasTimedOut(long nowNanos) {
            return nowNanos - deadlineNanos >= 0;
        }
    }

    /**
     * The state shared by all sessions and workers.
     *
     * @param abandonment detects that the application has moved to another primary than the one being copied
     * @param throttle the user's rate limit for reads, which also bounds the writes
     * @param heapBytes the heap size; the dirty-key queues, the hashes of written values and the values in flight each get a fraction
     * @param partitions the slots and the dirty-key queue of each worker
     * @param feedsMissedChange whether a round has found a change that no feed reported
     */
    record SharedState(
            ServerAccess source,
            AbandonmentWatcher abandonment,
            CopyParts parts,
            Throttle throttle,
            long heapBytes,
            KeywiseProgress progress,
            DumpBudget dumpBudget,
            HotKeyDetector hotKeys,
            List<WorkerPartition> partitions,
            ValueMemoryLimiter valueMemory,
            AtomicBoolean feedsMissedChange) {}

    private final SharedState shared;
    private final Consumer<ChangeDetection> onDetectionChange;

    private final Set<CompletableFuture<Void>> catchUpRequests = ConcurrentHashMap.newKeySet();

    private volatile @Nullable RuntimeException exitCause;

    private ChangeDetection.@Nullable Kind announcedKind;
    /** The ended sessions in which every worker finished its first round. Each one resets the backoff between retries. */
    private long liveSessionCount;

    /** The callers that have not seen their result yet. Guarded by this. */
    private final List<Waiter> waiters = new ArrayList<>();

    /** @param onDetectionChange receives how the copy learns of changes: at first, and whenever that changes */
    public KeywiseCopier(
            ServerAccess source,
            AbandonmentWatcher abandonment,
            CopyParts parts,
            CopyEvents events,
            Consumer<ChangeDetection> onDetectionChange) {
        super("lockstep-copy-keywise", "The source");
        long heapBytes = Runtime.getRuntime().maxMemory();
        List<WorkerPartition> partitions = WorkerPartition.createAll(
                parts.selection(), source.isSharded() ? source.shards() : List.of(), heapBytes, parts::nowNanos);
        this.shared = new SharedState(
                source,
                abandonment,
                parts,
                parts.options().newThrottle(parts::nowNanos),
                heapBytes,
                new KeywiseProgress(source, parts.selection(), partitions, parts::nowNanos, events),
                new DumpBudget(),
                new HotKeyDetector(),
                partitions,
                new ValueMemoryLimiter(heapBytes),
                new AtomicBoolean());
        this.onDetectionChange = onDetectionChange;
    }

    /**
     * Completes, on a thread of the copy, when the target has everything written to the source before this call. It survives retries, has
     * no time limit, and fails if the copy ends. Thread-safe.
     *
     * <p>Meant for a caller that has paused or stopped the source's writes: until it completes or is cancelled, reads of large keys are not
     * throttled.
     */
    public CompletableFuture<Void> requestUrgentCatchUp() {
        return submit(new CatchUpRequests.Urgent());
    }

    /** How the copy learns of changes: NONE also while it does not trust its feeds, and null before it has connected. Thread-safe. */
    public ChangeDetection.@Nullable Kind changeDetection() {
        return shared.progress().detection();
    }

    /** Whether {@link #requestUrgentCatchUp} needs no round over all keys, unless something fails. Thread-safe. */
    public boolean seesAllChanges() {
        return shared.progress().seesAllChanges();
    }

    private CompletableFuture<Void> submit(CompletableFuture<Void> request) {
        catchUpRequests.add(request);
        shared.partitions().forEach(partition -> partition.dirtyKeys().wake());
        RuntimeException cause = exitCause;
        if (cause != null) {
            request.completeExceptionally(cause);
        }
        return request;
    }

    /**
     * Returns a condition that becomes true once the target has caught up. Unlike with {@link #requestUrgentCatchUp}, large keys stay
     * throttled, and the caller gives up after the timeout.
     *
     * <p>A round may take longer than any timeout. If each call made a new request, a caller that tries again and again might never
     * succeed. So a call takes over the request of an earlier call that has timed out. If that request has completed meanwhile, its result
     * may be stale, and is good enough only for a polling caller.
     */
    @Override
    public synchronized BooleanSupplier inSyncCondition(Duration timeout) {
        long nowNanos = shared.parts().nowNanos();
        boolean isPolling = timeout.compareTo(POLLING_THRESHOLD) < 0;
        if (!isPolling) {
            waiters.removeIf(candidate ->
                    candidate.hasTimedOut(nowNanos) && candidate.request().isDone());
        }
        Optional<Waiter> abandoned = waiters.stream()
                .filter(candidate -> candidate.hasTimedOut(nowNanos))
                .findFirst();
        abandoned.ifPresent(waiters::remove);
        Waiter waiter = new Waiter(
                abandoned.map(Waiter::request).orElseGet(() -> submit(new CompletableFuture<>())),
                nowNanos + timeout.toNanos());
        waiters.add(waiter);
        return () -> removeIfFulfilled(waiter);
    }

    private synchronized boolean removeIfFulfilled(Waiter waiter) {
        boolean fulfilled = waiter.request().state() == Future.State.SUCCESS;
        if (fulfilled) {
            waiters.remove(waiter);
        }
        return fulfilled;
    }

    /** Runs one session. After a {@code RetryLaterException}, the superclass backs off and calls this method again. */
    @Override
    protected void runSession() throws RetryLaterException, InterruptedException {
        allowInterrupt();
        try {
            // If the application has abandoned this source server and it may have been flushed since, the first round
            // would empty the target. Throw instead.
            shared.abandonment().checkNotFlushed(/* hasMissingKeys= */ true);
            connectAndCopy();
        } catch (RetryLaterException | DivergenceException e) {
            if (!isStopped()) {
                shared.progress().onSessionFailed();
            }
            throw new RetryLaterException(Message.from(e));
        }
    }

    @SuppressWarnings("try") // the source may be closed early
    private void connectAndCopy() throws RetryLaterException, InterruptedException {
        TargetAccess targetAccess = shared.parts().targetAccess();
        List<KeywiseWorker> workers = new ArrayList<>();
        try (SourcePrimaries source = new SourcePrimaries(
                        shared.source(), shared.parts().selection().slots());
                TargetNodes target = targetAccess.connect()) {
            source.connect();
            ChangeDetection detection = ChangeDetection.probe(shared.source(), source.addresses());
            if (detection.kind() != announcedKind) {
                announcedKind = detection.kind();
                onDetectionChange.accept(detection);
            }
            // With --existing wipe, the target is emptied only now, just before the first write.
            shared.parts().pendingWipe().runIfPending(target);
            WorkerGroup group = new WorkerGroup(shared, target);
            try {
                for (WorkerPartition partition : shared.partitions()) {
                    // The first round reads every key, so the entries of the previous session are not needed.
                    partition.dirtyKeys().dropAll();
                    // A single worker uses this method's connections. With several, each opens its own, except that
                    // the first reuses the target connections.
                    if (group.size() == 1) {
                        workers.add(new KeywiseWorker(
                                shared, group, partition, source, target, detection, catchUpRequests));
                    } else {
                        TargetNodes ownTarget = workers.isEmpty() ? target : targetAccess.connect();
                        workers.add(connectWorker(group, partition, ownTarget, detection));
                    }
                }
                source.checkConnections();
                // Checks that the source has not lost writes, and records the copy's state in the target.
                group.prepare(source);
                if (group.size() > 1) {
                    source.close(); // each worker has its own connections
                }
                group.run(workers);
            } finally {
                workers.forEach(KeywiseWorker::close);
                liveSessionCount += group.isLive() ? 1 : 0;
            }
        }
    }

    /** @param target closed with the worker, or if the worker cannot be created */
    private KeywiseWorker connectWorker(
            WorkerGroup group, WorkerPartition partition, TargetNodes target, ChangeDetection detection)
            throws RetryLaterException, InterruptedException {
        SourcePrimaries source =
                new SourcePrimaries(shared.source(), partition.selection().slots());
        try {
            source.connect();
            return new KeywiseWorker(shared, group, partition, source, target, detection, catchUpRequests);
        } catch (RetryLaterException | InterruptedException | RuntimeException e) {
            source.close();
            target.close();
            throw e;
        }
    }

    @Override
    protected long progressCounter() {
        return liveSessionCount;
    }

    @Override
    protected List<ShardProgress> shardProgress() {
        return shared.progress().currentShards();
    }

    @Override
    protected void onExit(@Nullable RuntimeException cause) {
        RuntimeException failure = isStopped() ? null : cause; // the interrupt of a stop may cause any exception
        super.onExit(failure);
        RuntimeException reason = failure != null ? failure : new OperatorNeededException("Sync was stopped");
        exitCause = reason;
        catchUpRequests.forEach(request -> request.completeExceptionally(reason));
    }

    @Override
    public List<SyncProgress.Lane> progress() {
        return shared.progress().lanes();
    }

    /** Returns the number of the progress record in the target. This process keeps the phase of all its shards in one record. */
    @Override
    public int shardNumberOf(String shard) {
        return KeywiseRecords.copyRecordNumberOf(shared.parts().options().member);
    }

    @Override
    public void close() {
        stopAll(List.of(this), shared.parts().targetAccess().timeout());
    }

    @Override
    public String toString() {
        return "Key-by-key sync";
    }
}
