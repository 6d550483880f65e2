package dev.lockstep.client.internal.replica;

import dev.lockstep.client.internal.primary.PrimaryLane;
import dev.lockstep.client.internal.runtime.Scheduler;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Polls the primary's position while reads with bounded staleness arrive, so that replicas can answer them without a question to the
 * primary first. Idle otherwise. Thread-safe.
 */
final class Sampler {

    private static final long SHORTEST = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long LONGEST = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long KEPT_UP = TimeUnit.SECONDS.toNanos(2);

    private final Scheduler scheduler;
    private final PrimaryLane primary;
    private final AtomicBoolean running = new AtomicBoolean();
    private volatile long interval = LONGEST;
    private volatile long until;

    Sampler(Scheduler scheduler, PrimaryLane primary) {
        this.scheduler = scheduler;
        this.primary = primary;
    }

    /** A read with this staleness bound has arrived. For a while, the sampler asks the primary several times within each bound. */
    void wanted(long boundNanos) {
        interval = Math.max(SHORTEST, Math.min(running.get() ? interval : LONGEST, boundNanos / 4));
        until = scheduler.now() + KEPT_UP;
        if (running.compareAndSet(false, true)) {
            tick();
        }
    }

    private void tick() {
        if (scheduler.now() - until > 0) {
            running.set(false);
            return;
        }
        primary.sample();
        scheduler.later(interval, this::tick);
    }
}
