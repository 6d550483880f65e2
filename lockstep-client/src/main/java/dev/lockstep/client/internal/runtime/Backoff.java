package dev.lockstep.client.internal.runtime;

import java.util.concurrent.TimeUnit;

/** An exponential backoff: the delay doubles with each consecutive failure, up to a maximum. */
public record Backoff(long initialDelay, long maxDelay, TimeUnit unit) {

    /** @param earlierFailures 0 after the first failure */
    public long delayNanos(int earlierFailures) {
        return unit.toNanos(Math.min(maxDelay, initialDelay << Math.min(earlierFailures, 20)));
    }
}
