package dev.lockstep.client.internal.runtime;

import java.util.concurrent.TimeUnit;

/** Pauses that double with each failure in a row, from the first pause up to the longest. */
public record Backoff(long first, long longest, TimeUnit unit) {

    /** @param earlierFailures 0 after the first failure */
    public long nanos(int earlierFailures) {
        return unit.toNanos(Math.min(longest, first << Math.min(earlierFailures, 20)));
    }
}
