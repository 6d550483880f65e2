package dev.lockstep.drill.internal.database;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/** Paces a thread's calls at a steady rate, without making up for missed calls. Not thread-safe. */
final class CallPacer {
    private final LongSupplier nanoClock;
    private final long periodNanos;
    private long nextCallNanos;

    /** @param phaseOffset the delay of the first call as a fraction of the period, so that not all threads begin together */
    CallPacer(LongSupplier nanoClock, long perSecond, double phaseOffset) {
        this.nanoClock = nanoClock;
        this.periodNanos = 1_000_000_000L / perSecond;
        this.nextCallNanos = nanoClock.getAsLong() + (long) (periodNanos * phaseOffset);
    }

    /** Waits until the next call is due. Each permit of {@code wakeUp} allows one extra call immediately. */
    void await(Semaphore wakeUp) throws InterruptedException {
        if (!wakeUp.tryAcquire(nextCallNanos - nanoClock.getAsLong(), TimeUnit.NANOSECONDS)) {
            await();
        }
    }

    void await() {
        long nowNanos = nanoClock.getAsLong();
        while (nowNanos < nextCallNanos) {
            LockSupport.parkNanos(nextCallNanos - nowNanos);
            nowNanos = nanoClock.getAsLong();
        }
        nextCallNanos = Math.max(nextCallNanos + periodNanos, nowNanos);
    }
}
