package dev.lockstep.sync.internal.copy.psync;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Measures whether a replication stream is applied almost as soon as it arrives, at any volume. Confined to one thread. */
final class ApplyDelayTracker {
    /* A busy source never pauses. So this samples the end offset of the received stream, and measures the time until that offset is
     * applied. Behind a backlog, a command that renews a key would wait, and the key could expire in the target first. */

    private static final Duration DEFAULT_MAX_DELAY = Duration.ofMillis(100);

    private final LongSupplier nanoClock;
    private final long maxDelayNanos;
    private long sampledOffset;
    private long sampledAtNanos;
    private boolean lastSampleInTime;

    ApplyDelayTracker(long receivedOffset, LongSupplier nanoClock) {
        this(receivedOffset, nanoClock, DEFAULT_MAX_DELAY);
    }

    ApplyDelayTracker(long receivedOffset, LongSupplier nanoClock, Duration maxDelay) {
        this.maxDelayNanos = maxDelay.toNanos();
        this.nanoClock = nanoClock;
        this.sampledOffset = receivedOffset;
        this.sampledAtNanos = nanoClock.getAsLong();
    }

    /** @param allowanceMillis what network latency adds to the limit */
    boolean isKeepingUp(long appliedOffset, long receivedOffset, long allowanceMillis) {
        long limitNanos = maxDelayNanos + TimeUnit.MILLISECONDS.toNanos(allowanceMillis);
        long nowNanos = nanoClock.getAsLong();
        if (appliedOffset >= sampledOffset) {
            lastSampleInTime = nowNanos - sampledAtNanos <= limitNanos;
            sampledOffset = receivedOffset;
            sampledAtNanos = nowNanos;
        }
        return appliedOffset == receivedOffset || (lastSampleInTime && nowNanos - sampledAtNanos <= limitNanos);
    }
}
