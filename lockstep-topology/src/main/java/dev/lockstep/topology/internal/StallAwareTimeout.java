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
 * A timeout for a server's reply that does not count time in which this process is stalled, so that a GC pause or CPU throttling is not
 * mistaken for a slow server.
 *
 * <p>The wait is split into short steps, each of which runs a task on the thread that reads the reply. A step counts only its nominal
 * length, however late it runs.
 */
public final class StallAwareTimeout {

    public static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

    /** A thread that takes longer than this to get to a task counts as blocked, and nobody waits for it any more. */
    public static final long MAX_STALL_NANOS = TimeUnit.MINUTES.toNanos(2);

    /** Schedules tasks on the thread that reads the reply. */
    @FunctionalInterface
    public interface Scheduler {
        /** Runs the action on that thread after a delay. */
        void schedule(long delayNanos, Runnable action);
    }

    private StallAwareTimeout() {}

    public static Scheduler schedulerOf(EventExecutor eventLoop) {
        return (delayNanos, action) -> {
            try {
                var _ = eventLoop.schedule(action, delayNanos, TimeUnit.NANOSECONDS);
            } catch (RejectedExecutionException ended) {
                // The event loop has shut down and closed its connections, so no timeout is needed.
            }
        };
    }

    /** Runs {@code onTimeout} on the scheduler's thread if the reply is still missing after the timeout. Does not block. */
    public static void start(Future<?> reply, long timeoutNanos, Scheduler scheduler, Runnable onTimeout) {
        scheduler.schedule(Math.min(timeoutNanos, STEP_NANOS), () -> {
            if (reply.isDone()) {
                return;
            }
            if (timeoutNanos > STEP_NANOS) {
                start(reply, timeoutNanos - STEP_NANOS, scheduler, onTimeout);
            } else {
                onTimeout.run();
            }
        });
    }

    /**
     * Blocks until the reply arrives, and returns false on timeout.
     *
     * @param pingThreads returns a future that completes when each thread that processes the reply has run a task
     * @throws TimeoutException if such a ping has taken more than {@code maxStallNanos}
     */
    public static boolean await(
            CompletableFuture<?> reply,
            long timeoutNanos,
            Supplier<CompletableFuture<?>> pingThreads,
            long maxStallNanos)
            throws InterruptedException, TimeoutException {
        for (long remainingNanos = timeoutNanos;
                remainingNanos > 0 && !isDoneWithin(reply, Math.min(remainingNanos, STEP_NANOS));
                remainingNanos -= STEP_NANOS) {
            if (!isDoneWithin(CompletableFuture.anyOf(reply, pingThreads.get()), maxStallNanos)) {
                throw new TimeoutException();
            }
        }
        return reply.isDone();
    }

    /** Blocks for at most this time, stalls included. A future that has failed is done, too. */
    public static boolean isDoneWithin(Future<?> future, long timeoutNanos) throws InterruptedException {
        try {
            future.get(timeoutNanos, TimeUnit.NANOSECONDS);
        } catch (ExecutionException | TimeoutException _) {
            // The caller looks at the future.
        }
        return future.isDone();
    }
}
