package dev.lockstep.bench;

import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * One round of calls that are due at a fixed rate, whether or not earlier calls have ended.
 *
 * <p>A latency counts from when its call was due. So a stall also counts for every call that had to wait for a free thread.
 */
final class FixedRate {
    /** The first call is due this long after the round is created, so that the threads are ready for it. */
    private static final long LEAD_NANOS = 10_000_000;

    private final int perSecond;
    private final LongSupplier clock;
    private final LongConsumer park;
    private final long startNanos;
    private final double[] latenciesMicros;
    private final AtomicInteger next = new AtomicInteger();

    /** {@code clock} and {@code park} work in nanoseconds. {@code park} may return early. */
    FixedRate(int perSecond, int calls, LongSupplier clock, LongConsumer park) {
        this.perSecond = perSecond;
        this.clock = clock;
        this.park = park;
        this.latenciesMicros = new double[calls];
        this.startNanos = clock.getAsLong() + LEAD_NANOS;
    }

    /** Makes calls, each with its number, until none is left. Every thread of the pool runs this. */
    void work(IntConsumer call) {
        for (int i = next.getAndIncrement(); i < latenciesMicros.length; i = next.getAndIncrement()) {
            long dueNanos = startNanos + i * 1_000_000_000L / perSecond;
            for (long waitNanos = dueNanos - clock.getAsLong();
                    waitNanos > 0;
                    waitNanos = dueNanos - clock.getAsLong()) {
                park.accept(waitNanos);
            }
            call.accept(i);
            latenciesMicros[i] = (clock.getAsLong() - dueNanos) / 1e3;
        }
    }

    /** The latencies in microseconds, in the order of the schedule. Read them only after all threads have ended their work. */
    double[] latenciesMicros() {
        return latenciesMicros;
    }
}
