package dev.lockstep.sync.internal.transfer.server;

import java.util.function.LongSupplier;

/**
 * The clocks of this process. They are passed in, so that tests can set the time.
 *
 * @param nanos monotonic nanoseconds
 * @param wallMillis milliseconds since 1970
 */
public record Clocks(LongSupplier nanos, LongSupplier wallMillis) {

    public long nowNanos() {
        return nanos.getAsLong();
    }

    public long nowMillis() {
        return wallMillis.getAsLong();
    }
}
