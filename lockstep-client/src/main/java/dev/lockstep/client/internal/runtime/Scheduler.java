package dev.lockstep.client.internal.runtime;

import java.util.concurrent.CompletableFuture;

/** The client's clock and its own threads. The simulation replaces both. Thread-safe. */
public interface Scheduler {

    /** Monotonic nanoseconds, as those of {@link System#nanoTime()}. */
    long now();

    /** Runs a short action on the timer thread after a delay. Drops the action once the client is closed. */
    void later(long nanos, Runnable action);

    /** Runs an action on a thread that serves neither timers nor connections. Drops the action once the client is closed. */
    void execute(Runnable action);

    /** Blocks until the future is done, the time is up, or the thread is interrupted. The interrupt stays set. */
    void await(CompletableFuture<?> future, long nanos);

    /** The simulation runs all callers on one thread, and tells them apart here. */
    default Thread currentThread() {
        return Thread.currentThread();
    }

    /** Runs the action again and again, with this pause before each run. */
    default void every(long nanos, Runnable action) {
        later(nanos, () -> {
            every(nanos, action);
            action.run();
        });
    }
}
