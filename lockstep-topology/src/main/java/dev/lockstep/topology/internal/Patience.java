package dev.lockstep.topology.internal;

import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;

/**
 * Waits for a server's answer, and counts only the time in which this process could have read it.
 *
 * <p>The wait is a chain of short steps, each of which passes the thread that reads the answer. A step counts for its planned length,
 * however long a pause, a CPU limit or other work has delayed it.
 */
public final class Patience {

    public static final long STEP = TimeUnit.MILLISECONDS.toNanos(50);

    /** A thread that takes longer than this to get to a task counts as blocked, and nobody waits for it any more. */
    public static final long LONGEST_STALL = TimeUnit.MINUTES.toNanos(2);

    /** The thread that reads the answer. */
    @FunctionalInterface
    public interface Reader {
        /** Runs the action on that thread after a delay. */
        void later(long nanos, Runnable action);
    }

    private Patience() {}

    /** Drops its actions once the event loop has ended, which has closed its connections. */
    public static Reader on(EventExecutor eventLoop) {
        return (nanos, action) -> {
            try {
                Future<?> unused = eventLoop.schedule(action, nanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException ended) {
                // See above.
            }
        };
    }

    /** Runs {@code late} on the reader's thread if the answer is still missing after this time. Does not block. */
    public static void expect(Future<?> answer, long nanos, Reader reader, Runnable late) {
        reader.later(Math.min(nanos, STEP), () -> {
            if (answer.isDone()) {
                return;
            }
            if (nanos > STEP) {
                expect(answer, nanos - STEP, reader, late);
            } else {
                late.run();
            }
        });
    }

    /**
     * Blocks until the answer is there, and returns false if it is still missing after this time.
     *
     * @param round makes a future that is done when each thread that works on the answer has run a task
     * @throws TimeoutException if a round has taken more than {@code longestStall} nanoseconds
     */
    public static boolean await(
            CompletableFuture<?> answer, long nanos, Supplier<CompletableFuture<?>> round, long longestStall)
            throws InterruptedException, TimeoutException {
        for (long left = nanos; left > 0 && !isDoneWithin(answer, Math.min(left, STEP)); left -= STEP) {
            if (!isDoneWithin(CompletableFuture.anyOf(answer, round.get()), longestStall)) {
                throw new TimeoutException();
            }
        }
        return answer.isDone();
    }

    /** Blocks for at most this time, stalls included. A future that has failed is done, too. */
    public static boolean isDoneWithin(Future<?> future, long nanos) throws InterruptedException {
        try {
            future.get(nanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException e) {
            // The caller looks at the future.
        }
        return future.isDone();
    }
}
