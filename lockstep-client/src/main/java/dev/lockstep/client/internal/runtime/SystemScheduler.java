package dev.lockstep.client.internal.runtime;

import dev.lockstep.topology.internal.StallAwareTimeout;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.CompletableFuture;

/** The system's clock, and the two threads that a client has besides its event loops. */
public final class SystemScheduler implements Scheduler, AutoCloseable {

    private final TimerThread timer =
            new TimerThread(Thread.ofPlatform().name("lockstep-client-timer").factory(), System::nanoTime);
    private final TimerThread worker =
            new TimerThread(new DefaultThreadFactory("lockstep-client-worker"), System::nanoTime);

    @Override
    public long nowNanos() {
        return System.nanoTime();
    }

    @Override
    public void schedule(long delayNanos, Runnable action) {
        timer.schedule(delayNanos, action);
    }

    @Override
    public void execute(Runnable action) {
        worker.schedule(0, action);
    }

    @Override
    public void await(CompletableFuture<?> future, long timeoutNanos) {
        try {
            StallAwareTimeout.isDoneWithin(future, timeoutNanos);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        timer.close();
        worker.close();
    }
}
