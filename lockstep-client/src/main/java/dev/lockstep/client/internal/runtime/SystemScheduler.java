package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.internal.StallAwareTimeout;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** The system's clock, and the two threads that a client has besides its event loops. */
public final class SystemScheduler implements Scheduler, AutoCloseable {

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(task -> {
        Thread thread = new Thread(task, "lockstep-client-timer");
        thread.setDaemon(true);
        return thread;
    });
    private final ExecutorService callQueueExecutor =
            Executors.newSingleThreadExecutor(new DefaultThreadFactory("lockstep-call-queues", true));

    @Override
    public long nowNanos() {
        return System.nanoTime();
    }

    @Override
    public void schedule(long delayNanos, Runnable action) {
        try {
            timer.schedule(action, delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException closed) {
            // Closing the client ends all calls.
        }
    }

    @Override
    public void execute(Runnable action) {
        try {
            callQueueExecutor.execute(action);
        } catch (RejectedExecutionException closed) {
            // Closing the client ends all calls.
        }
    }

    @Override
    public void await(CompletableFuture<?> future, long timeoutNanos) {
        try {
            StallAwareTimeout.isDoneWithin(future, timeoutNanos);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
        callQueueExecutor.shutdown();
    }
}
