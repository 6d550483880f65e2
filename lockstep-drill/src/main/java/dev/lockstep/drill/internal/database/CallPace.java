package dev.lockstep.drill.internal.database;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;

/** Paces a thread's calls at a steady rate, without making up for missed calls. Not thread-safe. */
final class CallPace {
    private final LongSupplier clock;
    private final long period;
    private long due;

    /** @param offset of the first call, so that not all threads begin together */
    CallPace(LongSupplier clock, long perSecond, double offset) {
        this.clock = clock;
        this.period = 1_000_000_000L / perSecond;
        this.due = clock.getAsLong() + (long) (period * offset);
    }

    /** Each permit allows one more call at once. */
    void await(Semaphore hurry) throws InterruptedException {
        if (!hurry.tryAcquire(due - clock.getAsLong(), TimeUnit.NANOSECONDS)) {
            await();
        }
    }

    void await() {
        long now = clock.getAsLong();
        while (now < due) {
            LockSupport.parkNanos(due - now);
            now = clock.getAsLong();
        }
        due = Math.max(due + period, now);
    }
}
