package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.sink.CopyContext;
import dev.lockstep.sync.internal.sink.TargetNodes;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Has several threads work through a list, as many as the cores and the heap allow. Immutable. */
final class SideBySide {
    /* The calling thread only passes on the progress, so listeners stay on it. After a failure the other threads stop at their next
     * report of progress. They are not interrupted then, since that would close the files, which the next attempt needs. */

    /** Does everything on the calling thread. */
    static final SideBySide IN_TURN = new SideBySide(1);

    private static final long HEAP_PER_THREAD = 32 << 20;

    /** A command takes up to five times its size, and half of the heap is left to the rest. */
    private static final int HEAP_PER_COMMAND_BYTE = 10;

    private static final long POLL_MILLIS = 20;

    /** The work of one thread. */
    interface Job<T> {
        /** @param items yields those that no other thread has taken */
        void run(Iterable<T> items, ProgressSink progress) throws RetryLaterException, InterruptedException;
    }

    /** The work of one thread, which has connections of its own. */
    interface TargetJob<T> {
        void run(Iterable<T> items, TargetNodes primaries, ProgressSink progress)
                throws RetryLaterException, InterruptedException;
    }

    private final int most;

    private SideBySide(int most) {
        this.most = most;
    }

    /** @param largestCommand the bytes of the largest command or transaction that a thread may have to hold */
    static SideBySide within(long heapBytes, long largestCommand) {
        long fit = heapBytes / (HEAP_PER_THREAD + HEAP_PER_COMMAND_BYTE * largestCommand);
        return new SideBySide(
                (int) Math.max(1, Math.min(fit, Runtime.getRuntime().availableProcessors())));
    }

    /** Whether so many items get more than one thread. */
    boolean splits(int items) {
        return threadsFor(items) > 1;
    }

    int threadsFor(int items) {
        return Math.max(1, Math.min(most, items));
    }

    /** @param primaries the caller's, which the job gets if there is only one thread */
    <T> void run(List<T> items, TargetNodes primaries, CopyContext context, ProgressSink progress, TargetJob<T> job)
            throws RetryLaterException, InterruptedException {
        if (!splits(items.size())) {
            job.run(items, primaries, progress);
            return;
        }
        run(items, progress, (taken, sink) -> {
            try (TargetNodes own = context.connect()) {
                job.run(taken, own, sink);
            }
        });
    }

    /** Returns when all threads have ended. Throws the first failure. */
    <T> void run(List<T> items, ProgressSink progress, Job<T> job) throws RetryLaterException, InterruptedException {
        if (!splits(items.size())) {
            job.run(items, progress);
            return;
        }
        Crew<T> crew = new Crew<>(items);
        boolean done = false;
        try {
            for (int number = 1; number <= Math.min(most, items.size()); number++) {
                crew.start("lockstep-load-" + number, job);
            }
            crew.await(progress);
            done = true;
        } catch (InterruptedException e) {
            crew.threads.forEach(Thread::interrupt);
            throw e;
        } finally {
            if (!done) {
                crew.stop();
            }
        }
    }

    /** The threads of one run. */
    private static final class Crew<T> implements ProgressSink {
        private final Queue<T> left;
        private final List<Thread> threads = new ArrayList<>();
        private final LongAdder bytes = new LongAdder();
        private final AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
        private volatile boolean stopped;
        private long reported;

        Crew(List<T> items) {
            this.left = new ConcurrentLinkedQueue<>(items);
        }

        void start(String name, Job<T> job) {
            Iterable<T> taken = () ->
                    Stream.generate(left::poll).takeWhile(Objects::nonNull).iterator();
            Thread thread = new Thread(
                    () -> {
                        try {
                            job.run(taken, this);
                        } catch (RetryLaterException | InterruptedException | RuntimeException | Error e) {
                            failure.compareAndSet(null, e);
                        }
                    },
                    name);
            thread.setDaemon(true);
            thread.start();
            threads.add(thread);
        }

        @Override
        public void advance(long more) throws InterruptedException {
            if (stopped) {
                throw new InterruptedException();
            }
            bytes.add(more);
        }

        void await(ProgressSink progress) throws RetryLaterException, InterruptedException {
            for (Thread thread : threads) {
                for (boolean runs = true; runs; ) {
                    thread.join(POLL_MILLIS);
                    runs = thread.isAlive();
                    throwFailure();
                    long more = bytes.sum() - reported;
                    reported += more;
                    progress.advance(more);
                }
            }
        }

        private void throwFailure() throws RetryLaterException, InterruptedException {
            Throwable why = failure.get();
            if (why instanceof RetryLaterException e) {
                throw e;
            } else if (why instanceof InterruptedException e) {
                throw e;
            } else if (why instanceof RuntimeException e) {
                throw e;
            } else if (why instanceof Error e) {
                throw e;
            }
        }

        /** No thread may still write when the caller cleans up. */
        void stop() {
            stopped = true;
            left.clear();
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
