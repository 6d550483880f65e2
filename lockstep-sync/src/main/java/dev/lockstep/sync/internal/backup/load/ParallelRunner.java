package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Processes a list of items, such as the files of several servers, on as many threads as the cores and the heap allow. Immutable.
 *
 * <p>The calling thread waits, and forwards the workers' progress, so that listeners are called only on that thread. After a failure, each
 * worker stops at its next report of progress. An interrupt would close the files, which the next attempt needs.
 */
record ParallelRunner(int maxThreads) {
    /** Does everything on the calling thread. */
    static final ParallelRunner SEQUENTIAL = new ParallelRunner(1);

    private static final long HEAP_BYTES_PER_THREAD = 32 << 20;

    /** A command needs up to five times its size in heap, and commands may use only half of the heap. */
    private static final int HEAP_PER_COMMAND_BYTE = 10;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

    interface Job<T> {
        /** @param items yields the items that no other thread has taken */
        void run(Iterable<T> items, ProgressSink progress) throws RetryLaterException, InterruptedException;
    }

    /** The work of one thread, which has connections of its own. */
    interface TargetJob<T> {
        void run(Iterable<T> items, TargetNodes primaries, ProgressSink progress)
                throws RetryLaterException, InterruptedException;
    }

    /** @param maxCommandBytes the bytes of the largest command or transaction that a thread may have to hold */
    static ParallelRunner forHeap(long heapBytes, long maxCommandBytes) {
        long threadsByHeap = heapBytes / (HEAP_BYTES_PER_THREAD + HEAP_PER_COMMAND_BYTE * maxCommandBytes);
        return new ParallelRunner(
                Math.clamp(threadsByHeap, 1, Runtime.getRuntime().availableProcessors()));
    }

    /** Whether so many items get more than one thread. */
    boolean isParallelFor(int itemCount) {
        return threadsFor(itemCount) > 1;
    }

    int threadsFor(int itemCount) {
        return Math.max(1, Math.min(maxThreads, itemCount));
    }

    /**
     * Runs a job that needs connections to the target. Each thread opens its own.
     *
     * @param primaries the caller's connections, which are used instead if the job runs on the calling thread
     */
    <T> void run(
            List<T> items, TargetNodes primaries, TargetAccess targetAccess, ProgressSink progress, TargetJob<T> job)
            throws RetryLaterException, InterruptedException {
        if (!isParallelFor(items.size())) {
            job.run(items, primaries, progress);
            return;
        }
        run(items, progress, (assigned, sink) -> {
            try (TargetNodes connections = targetAccess.connect()) {
                job.run(assigned, connections, sink);
            }
        });
    }

    /** Returns when all threads have ended. Throws the first failure. */
    <T> void run(List<T> items, ProgressSink progress, Job<T> job) throws RetryLaterException, InterruptedException {
        if (!isParallelFor(items.size())) {
            job.run(items, progress);
            return;
        }
        Workers<T> workers = new Workers<>(items);
        boolean done = false;
        try {
            for (int number = 1; number <= threadsFor(items.size()); number++) {
                workers.start("lockstep-load-" + number, job);
            }
            workers.await(progress);
            done = true;
        } catch (InterruptedException e) {
            workers.threads.forEach(Thread::interrupt);
            throw e;
        } finally {
            if (!done) {
                workers.stop();
            }
        }
    }

    private static final class Workers<T> implements ProgressSink {
        private final Queue<T> remaining;
        private final List<Thread> threads = new ArrayList<>();
        private final LongAdder bytes = new LongAdder();
        private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
        private volatile boolean stopped;
        private long reportedBytes;

        Workers(List<T> items) {
            this.remaining = new ConcurrentLinkedQueue<>(items);
        }

        void start(String name, Job<T> job) {
            Iterable<T> assigned = () ->
                    Stream.generate(remaining::poll).takeWhile(Objects::nonNull).iterator();
            threads.add(Thread.ofPlatform().daemon().name(name).start(() -> {
                try {
                    job.run(assigned, this);
                } catch (RetryLaterException | InterruptedException | RuntimeException | Error e) {
                    failure.compareAndSet(null, e);
                }
            }));
        }

        @Override
        public void advance(long newBytes) throws InterruptedException {
            if (stopped) {
                throw new InterruptedException();
            }
            bytes.add(newBytes);
        }

        void await(ProgressSink progress) throws RetryLaterException, InterruptedException {
            for (Thread thread : threads) {
                for (boolean hasEnded = false; !hasEnded; ) {
                    hasEnded = thread.join(POLL_INTERVAL);
                    throwIfFailed();
                    long newBytes = bytes.sum() - reportedBytes;
                    reportedBytes += newBytes;
                    progress.advance(newBytes);
                }
            }
        }

        private void throwIfFailed() throws RetryLaterException, InterruptedException {
            switch (failure.get()) {
                case RetryLaterException e -> throw e;
                case InterruptedException e -> throw e;
                case RuntimeException e -> throw e;
                case Error e -> throw e;
                case null, default -> {}
            }
        }

        /** Stops the threads and waits for them, so that none is still writing when the caller cleans up. */
        void stop() {
            stopped = true;
            remaining.clear();
            boolean interrupted = false;
            for (Thread thread : threads) {
                while (thread.isAlive()) {
                    try {
                        thread.join();
                    } catch (InterruptedException e) {
                        interrupted = true;
                        threads.forEach(Thread::interrupt);
                    }
                }
            }
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
