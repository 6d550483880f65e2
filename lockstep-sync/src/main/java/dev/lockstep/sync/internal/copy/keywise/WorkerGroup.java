package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.SlotSets;
import dev.lockstep.sync.internal.copy.copier.CopyParts;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import dev.lockstep.sync.internal.transfer.state.CopyMetadata;
import dev.lockstep.sync.internal.transfer.state.EvictionDetector;
import dev.lockstep.sync.internal.transfer.state.SourceLossGuard;
import dev.lockstep.sync.internal.transfer.state.TargetStore;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import dev.lockstep.sync.internal.transfer.target.TargetSweep;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Runs the workers of a key-by-key copy for one session, and does what concerns them all: it prepares and watches the target, and combines
 * their progress. The first failure of any worker ends the session for all. The copy is live once each worker has finished its first round.
 * Thread-safe.
 */
final class WorkerGroup {
    /* The first worker runs on the copy's own thread, and every other worker on a new thread.
     *
     * All workers are connected before prepare() checks the source for data loss, and they never reconnect. So a server that restarts
     * empty after the check cannot be read by mistake, unless a worker's slots move to it. */

    private static final long SYNCED_TIME_STEP_MILLIS = 500;

    private final KeywiseCopier.SharedState shared;
    private final KeywiseRecords records;
    private final FunctionLibraryCopier functions;
    private final AtomicInteger workersInFirstRound;
    private final IdentityHashMap<CompletableFuture<Void>, Integer> caughtUpWorkersByRequest = new IdentityHashMap<>();
    /** Up to when the target has each worker's writes, in epoch milliseconds. A worker is identified by its queue. */
    private final Map<DirtyKeyQueue, Long> syncedMillisByWorker = new ConcurrentHashMap<>();

    private final CopyMetadata metadata;
    private long storedSyncedMillis;
    private final List<Thread> threads = new ArrayList<>();
    private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    private final TargetStore store;
    private final EvictionDetector evictions;
    private final TargetNodes target;
    private volatile boolean wasLiveBefore;
    private volatile boolean wasTargetEmpty;
    private volatile boolean live;

    /** @param target the connections of the copy's thread */
    WorkerGroup(KeywiseCopier.SharedState shared, TargetNodes target) {
        this.shared = shared;
        this.target = target;
        CopyParts parts = shared.parts();
        this.records = new KeywiseRecords(
                parts.options(), parts.clocks(), shared.source().deployment());
        this.functions = new FunctionLibraryCopier(shared.partitions(), parts.selection(), parts.warnings());
        this.workersInFirstRound = new AtomicInteger(size());
        this.store = new TargetStore(target);
        this.metadata = new CopyMetadata(store, records.copyRecordNumber());
        this.evictions = new EvictionDetector(target, metadata);
    }

    int size() {
        return shared.partitions().size();
    }

    /** Checks that copying would destroy no data, and writes the copy's records. Must precede the session's first write. */
    void prepare(SourcePrimaries source) throws RetryLaterException, InterruptedException {
        CopyParts parts = shared.parts();
        // A copy would be in vain while the target is evicting keys.
        evictions.requireEvictionStopped();
        SourceLossGuard guard = parts.newLossGuard(store, records.copyRecordNumber());
        wasLiveBefore = !guard.primariesWhenLive().isEmpty();
        // These checks throw if another client has written to the target, or if the source has lost writes.
        parts.newForeignWrites(target).check(guard);
        for (SourcePrimaries.Primary primary : source.primaries()) {
            try (ServerConnection node = shared.source().probe(primary.address())) {
                parts.newLossDetector(target, guard).check(node, source.slotsOf(primary));
            }
        }
        evictions.recordBaseline();
        records.writeInitial(source, target, store);
        // Delete the partly built large values of an earlier session.
        parts.newValueWriter(target).removeLeftovers(parts.selection()::hasSourceSlot);
        wasTargetEmpty = new TargetSweep(target, SlotSets.all(), parts.selection()).isKnownEmpty();
    }

    /** Whether the target is known to have had none of the copied keys when the session began. */
    boolean wasTargetEmpty() {
        return wasTargetEmpty;
    }

    /** Ends only by an exception, and only when all workers have stopped. */
    void run(List<KeywiseWorker> workers) throws RetryLaterException, InterruptedException {
        try {
            for (KeywiseWorker worker : workers.subList(1, workers.size())) {
                threads.add(Thread.ofPlatform()
                        .daemon()
                        .name("lockstep-copy-keywise-" + (threads.size() + 1))
                        .start(() -> runWorker(worker)));
            }
            workers.getFirst().run(this::checkHealth);
        } finally {
            stop();
        }
    }

    private void runWorker(KeywiseWorker worker) {
        try {
            worker.run(_ -> {});
        } catch (RetryLaterException | InterruptedException | RuntimeException | Error e) {
            // The first worker may be waiting for a server, and must not show the copy as live meanwhile.
            if (failure.compareAndSet(null, e) && e instanceof RetryLaterException) {
                worker.reportFailure();
            }
        }
    }

    /** Rethrows the failure of another worker, and checks that the target has neither evicted keys nor lost its canaries. */
    private void checkHealth(long nowNanos) throws RetryLaterException {
        switch (failure.get()) {
            case RetryLaterException e -> throw e;
            case RuntimeException e -> throw e;
            case Error e -> throw e;
            case null, default -> {} // no failure, or the interrupt of stop()
        }
        evictions.poll(nowNanos);
        store.pollCanaries(nowNanos);
        storeSyncedTime();
    }

    /** Stores the time up to which the target has the writes of all workers. A promotion reports it once the source is gone. */
    private void storeSyncedTime() {
        long millis = syncedMillisByWorker.size() == size() ? Collections.min(syncedMillisByWorker.values()) : 0;
        if (millis - storedSyncedMillis >= SYNCED_TIME_STEP_MILLIS) {
            storedSyncedMillis = millis;
            metadata.writeAsync(CopyMetadata.Field.SYNCED, Long.toString(millis));
        }
    }

    /** Records that the target has every write before this time, in the slots of the worker that has this queue. */
    void onWorkerSynced(DirtyKeyQueue worker, long syncedNanos) {
        CopyParts parts = shared.parts();
        long nowMillis = parts.clocks().nowMillis();
        syncedMillisByWorker.put(worker, nowMillis - TimeUnit.NANOSECONDS.toMillis(parts.nowNanos() - syncedNanos));
    }

    private void stop() {
        // so that failures caused by the interrupts are not reported
        failure.compareAndSet(null, new InterruptedException());
        threads.forEach(Thread::interrupt);
        boolean interrupted = false;
        for (Thread thread : threads) {
            while (thread.isAlive()) {
                try {
                    thread.join();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    FunctionLibraryCopier functions() {
        return functions;
    }

    /** Called once by each worker after its first round. The last call records that the copy is live. */
    void onFirstRoundDone(TargetNodes workerTarget) throws RetryLaterException, InterruptedException {
        if (workersInFirstRound.decrementAndGet() == 0) {
            records.markLive(workerTarget);
            live = true;
        }
    }

    /** Whether every worker has finished its first round in this session. */
    boolean isLive() {
        return live;
    }

    /** Whether the copy has been live, in this session or an earlier one. */
    boolean hasBeenLive() {
        return live || wasLiveBefore;
    }

    /**
     * Records that one worker has copied every write made before a caller's catch-up request, and completes the request once all workers
     * have. Each session counts from zero, since the target may lose data between sessions.
     */
    void onWorkerCaughtUp(CompletableFuture<Void> request) {
        boolean allCaughtUp;
        synchronized (caughtUpWorkersByRequest) {
            caughtUpWorkersByRequest.keySet().removeIf(CompletableFuture::isDone);
            allCaughtUp = caughtUpWorkersByRequest.merge(request, 1, Integer::sum) == size();
        }
        if (allCaughtUp) {
            request.complete(null);
        }
    }
}
