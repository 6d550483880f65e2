package dev.lockstep.watch.internal.io;

import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/** Creates named daemon threads, and waits for executors to terminate. */
public final class Threads {

    private Threads() {}

    public static ThreadFactory daemonFactory(String name) {
        return Thread.ofPlatform().name(name).daemon().factory();
    }

    /** Waits for an executor that was shut down, and returns whether it has terminated. */
    public static boolean awaitTermination(ExecutorService executor, long seconds) {
        try {
            return executor.awaitTermination(seconds, TimeUnit.SECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }
}
