package dev.lockstep.client.internal.runtime;

import java.util.concurrent.CompletableFuture;

/** The client's clock and background threads. The simulation tests replace both. Thread-safe. */
public interface Scheduler {

    /** Monotonic nanoseconds, as those of {@link System#nanoTime()}. */
    long nowNanos();

    /** Runs a short action on the timer thread after a delay. Drops the action once the client is closed. */
    void schedule(long delayNanos, Runnable action);

    /** Runs an action on a thread that serves neither timers nor connections. Drops the action once the client is closed. */
    void execute(Runnable action);

    /** Blocks until the future is done, the time is up, or the thread is interrupted. The interrupt stays set. */
    void await(CompletableFuture<?> future, long timeoutNanos);

    /** The calling thread. The simulation tests run all callers on one thread, and override this to give each caller its own identity. */
    default Thread currentThread() {
        return Thread.currentThread();
    }

    /** Runs the action again and again, with this pause before each run. */
    default void scheduleRepeating(long intervalNanos, Runnable action) {
        schedule(intervalNanos, () -> {
            scheduleRepeating(intervalNanos, action);
            action.run();
        });
    }
}
