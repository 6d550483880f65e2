package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.internal.report.Words;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Waits for conditions, with a time limit.
 *
 * @param clock nanoseconds since some moment
 */
public record Waiter(LongSupplier clock) {

    private static final long LOOK_MILLIS = 20;

    /** Returns whether the condition became true in time. A check that throws counts as false. */
    public boolean holdsWithin(BooleanSupplier condition, Duration bound) throws InterruptedException {
        long until = clock.getAsLong() + bound.toNanos();
        while (!holdsNow(condition)) {
            if (clock.getAsLong() >= until) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(LOOK_MILLIS);
        }
        return true;
    }

    /** @throws IllegalStateException if the condition does not become true in time; the message includes {@code what} */
    public void await(BooleanSupplier condition, Duration bound, String what) throws InterruptedException {
        if (!holdsWithin(condition, bound)) {
            throw new IllegalStateException("Not within " + Words.duration(bound) + ": " + what);
        }
    }

    /** Waits for the result, and throws a runtime exception of the task unwrapped. */
    public static <T> T join(CompletableFuture<T> task) {
        try {
            return task.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException why ? why : e;
        }
    }

    private static boolean holdsNow(BooleanSupplier condition) {
        try {
            return condition.getAsBoolean();
        } catch (RuntimeException e) {
            return false; // during a failover there may be no server to ask
        }
    }
}
