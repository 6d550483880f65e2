package dev.lockstep.local;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/** A point in time until which a condition is polled. */
record Deadline(Duration timeout, long endNanos) {
    private static final long POLL_INTERVAL_MILLIS = 5;

    static Deadline after(Duration timeout) {
        return new Deadline(timeout, System.nanoTime() + timeout.toNanos());
    }

    boolean isExpired() {
        return System.nanoTime() - endNanos >= 0;
    }

    /** The timeout, for messages. */
    @Override
    public String toString() {
        return format(timeout);
    }

    static String format(Duration time) {
        return time.toMillis() % 1000 == 0 ? time.toSeconds() + " s" : time.toMillis() + " ms";
    }

    /** Polls until the condition holds; false when the time is over first. */
    boolean await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            if (isExpired()) {
                return false;
            }
            try {
                Thread.sleep(POLL_INTERVAL_MILLIS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new LocalRedisException("Interrupted while waiting for a server", e);
            }
        }
        return true;
    }
}
