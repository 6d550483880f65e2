package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.Distance;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;

/** Cuts keys into batches, and has a limited number of threads work on them side by side. Thread-safe. */
final class Batches {

    /** Takes keys, on any of several threads. */
    interface Work {
        void take(List<byte[]> keys) throws InterruptedException;
    }

    /** How many keys are read together. */
    static final int KEYS = 512;

    private final ExecutorService threads;
    private final int most;
    private final Semaphore free;
    private final AtomicReference<Throwable> failure = new AtomicReference<>();

    /**
     * @param distance of the servers that the work reads
     * @param shards how many of them share the work
     */
    Batches(ExecutorService threads, Distance distance, int shards) {
        this.threads = threads;
        this.most = ReadAhead.batches(
                distance,
                Math.min(shards, Runtime.getRuntime().availableProcessors()),
                Runtime.getRuntime().maxMemory());
        this.free = new Semaphore(most);
    }

    static List<List<byte[]>> cut(List<byte[]> keys) {
        List<List<byte[]>> batches = new ArrayList<>();
        // A SCAN returns a few more names than it was asked for, which are not worth a batch of their own.
        for (int from = 0, to; from < keys.size(); from = to) {
            to = keys.size() - from < KEYS + KEYS / 8 ? keys.size() : from + KEYS;
            batches.add(keys.subList(from, to));
        }
        return batches;
    }

    /** Begins the work on a batch as soon as a thread is free. Throws the first failure of any batch. */
    void begin(List<byte[]> batch, Work work) throws InterruptedException {
        free.acquire();
        threads.execute(() -> {
            try {
                work.take(batch);
            } catch (InterruptedException | RuntimeException | Error e) {
                fail(e);
            } finally {
                free.release();
            }
        });
        rethrow();
    }

    void fail(Throwable why) {
        failure.compareAndSet(null, why);
    }

    /** Returns when all work has ended. Throws the first failure. */
    void await() throws InterruptedException {
        free.acquire(most);
        free.release(most);
        rethrow();
    }

    private void rethrow() throws InterruptedException {
        Throwable why = failure.get();
        if (why instanceof InterruptedException) {
            throw new InterruptedException("Stopped");
        }
        if (why != null) {
            throw Background.failure(why);
        }
    }
}
