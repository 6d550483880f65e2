package dev.lockstep.spring.internal.support;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Waits on which a guarantee depends. */
public final class Waits {

    private Waits() {}

    /** Waits for the whole time, and keeps the thread's interrupt status. */
    public static void sleepUninterruptibly(long nanos) {
        if (nanos > 0) {
            new CompletableFuture<Boolean>()
                    .completeOnTimeout(true, nanos, TimeUnit.NANOSECONDS)
                    .join();
        }
    }
}
