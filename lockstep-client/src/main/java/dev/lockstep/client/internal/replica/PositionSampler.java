package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Scheduler;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Polls the primary's replication position while reads with bounded staleness arrive, so that replicas can answer them without a round trip
 * to the primary first. Idle otherwise. Thread-safe.
 */
final class PositionSampler {

    private static final long MIN_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long MAX_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long ACTIVE_PERIOD_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Scheduler scheduler;
    private final PrimaryLane primary;
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile long intervalNanos = MAX_INTERVAL_NANOS;
    private volatile long activeUntilNanos;

    PositionSampler(Scheduler scheduler, PrimaryLane primary) {
        this.scheduler = scheduler;
        this.primary = primary;
    }

    /** Starts or extends the polling, at several samples per staleness bound. */
    void onBoundedRead(long boundNanos) {
        intervalNanos = Math.max(
                MIN_INTERVAL_NANOS, Math.min(running.get() ? intervalNanos : MAX_INTERVAL_NANOS, boundNanos / 4));
        activeUntilNanos = scheduler.nowNanos() + ACTIVE_PERIOD_NANOS;
        if (running.compareAndSet(false, true)) {
            tick();
        }
    }

    private void tick() {
        if (scheduler.nowNanos() - activeUntilNanos > 0) {
            running.set(false);
            return;
        }
        primary.requestPosition();
        scheduler.schedule(intervalNanos, this::tick);
    }
}
