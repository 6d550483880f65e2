package dev.lockstep.sync.internal.verify.scan;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.BackgroundTasks;
import dev.lockstep.sync.internal.verify.side.ReadAhead;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;

/** Splits keys into batches, and processes a limited number of them in parallel. Thread-safe. */
public final class BatchExecutor {

    /** Takes keys, on any of several threads. */
    public interface Work {
        void process(List<byte[]> keys) throws InterruptedException;
    }

    /** How many keys are read in full together. */
    public static final int BATCH_KEYS = 512;

    private final ExecutorService threads;
    private final int maxConcurrent;
    private final Semaphore permits;
    private final AtomicReference<Throwable> failure = new AtomicReference<>();

    /**
     * @param roundTripTime to the servers that the work reads
     * @param shards how many of them share the work
     */
    public BatchExecutor(ExecutorService threads, RoundTripTime roundTripTime, int shards) {
        this.threads = threads;
        this.maxConcurrent = ReadAhead.maxConcurrentBatches(
                roundTripTime,
                Math.min(shards, Runtime.getRuntime().availableProcessors()),
                Runtime.getRuntime().maxMemory());
        this.permits = new Semaphore(maxConcurrent);
    }

    public static List<List<byte[]>> split(List<byte[]> keys, int batchKeys) {
        List<List<byte[]>> batches = new ArrayList<>();
        // A SCAN returns a few more names than it was asked for, which are not worth a batch of their own.
        for (int from = 0, to; from < keys.size(); from = to) {
            to = keys.size() - from < batchKeys + batchKeys / 8 ? keys.size() : from + batchKeys;
            batches.add(keys.subList(from, to));
        }
        return batches;
    }

    /** Begins the work on a batch as soon as a thread is free. Throws the first failure of any batch. */
    public void submit(List<byte[]> batch, Work work) throws InterruptedException {
        permits.acquire();
        threads.execute(() -> {
            try {
                work.process(batch);
            } catch (InterruptedException | RuntimeException | Error e) {
                fail(e);
            } finally {
                permits.release();
            }
        });
        throwIfFailed();
    }

    public void fail(Throwable cause) {
        failure.compareAndSet(null, cause);
    }

    /** Returns when all work has ended. Throws the first failure. */
    public void await() throws InterruptedException {
        permits.acquire(maxConcurrent);
        permits.release(maxConcurrent);
        throwIfFailed();
    }

    /** Throws the first failure of any batch so far. */
    public void throwIfFailed() throws InterruptedException {
        Throwable cause = failure.get();
        if (cause instanceof InterruptedException) {
            throw new InterruptedException("Stopped");
        }
        if (cause != null) {
            throw BackgroundTasks.wrapFailure(cause);
        }
    }
}
