package dev.lockstep.drill.internal.faults;

import dev.lockstep.drill.internal.report.Formats;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Waits for conditions, with a time limit.
 *
 * @param nanoClock nanoseconds since some moment
 */
public record Waiter(LongSupplier nanoClock) {

    private static final long POLL_INTERVAL_MILLIS = 20;

    public long nowNanos() {
        return nanoClock.getAsLong();
    }

    /** Returns whether the condition became true in time. A check that throws counts as false. */
    public boolean tryAwait(BooleanSupplier condition, Duration timeout) throws InterruptedException {
        long deadlineNanos = nowNanos() + timeout.toNanos();
        while (!evaluate(condition)) {
            if (nowNanos() >= deadlineNanos) {
                return false;
            }
            TimeUnit.MILLISECONDS.sleep(POLL_INTERVAL_MILLIS);
        }
        return true;
    }

    /** @throws IllegalStateException if the condition does not become true in time; the message includes {@code description} */
    public void await(BooleanSupplier condition, Duration timeout, String description) throws InterruptedException {
        if (!tryAwait(condition, timeout)) {
            throw new IllegalStateException(
                    "Timed out after " + Formats.duration(timeout) + " waiting until " + description);
        }
    }

    /** Waits for the result, and throws a runtime exception of the task unwrapped. */
    public static <T> T join(CompletableFuture<T> task) {
        try {
            return task.join();
        } catch (CompletionException e) {
            throw e.getCause() instanceof RuntimeException cause ? cause : e;
        }
    }

    /** Returns early if the thread is interrupted, and keeps its interrupt flag. */
    public static void sleep(Duration duration) {
        try {
            Thread.sleep(duration.toMillis());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    private static boolean evaluate(BooleanSupplier condition) {
        try {
            return condition.getAsBoolean();
        } catch (RuntimeException _) {
            return false; // during a failover there may be no server to query
        }
    }
}
