package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;

/** The time at which each mark was written. A mark is a counter value in the stream of writes. Thread-safe. */
final class MarkTimes {

    static final long EVERY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final AtomicLongArray times = new AtomicLongArray(1_000_000);
    private final AtomicLong count = new AtomicLong();

    /** Records that the next mark is written now. */
    void written() {
        times.set((int) count.get() + 1, System.nanoTime());
        count.incrementAndGet();
    }

    long count() {
        return count.get();
    }

    /** When a mark was written. The first mark is 1. */
    long time(long mark) {
        return times.get((int) mark);
    }
}
