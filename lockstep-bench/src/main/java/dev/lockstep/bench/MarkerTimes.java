package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * The write time of each marker. A marker is a value of a counter key that the benchmark increments among its writes, to measure
 * replication lag. Thread-safe.
 */
final class MarkerTimes {

    static final long INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final AtomicLongArray timesNanos = new AtomicLongArray(1_000_000);
    private final AtomicLong count = new AtomicLong();

    /** Records that the next marker is written now. */
    void recordWrite() {
        timesNanos.set((int) count.get() + 1, System.nanoTime());
        count.incrementAndGet();
    }

    long count() {
        return count.get();
    }

    /** The first marker is 1. */
    long writtenAtNanos(long marker) {
        return timesNanos.get((int) marker);
    }
}
