package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Threads that make one call after another for a given time. */
final class Callers {

    private static final long LONGEST = TimeUnit.MINUTES.toNanos(1);

    private Callers() {}

    /** One blocking call. */
    interface Call {
        void make() throws Exception;
    }

    /**
     * @param nanos from the start of the first thread to the end of the last
     * @param median the median duration of a call, in nanoseconds
     */
    record Result(long count, long nanos, long median) {}

    /** @throws IllegalStateException if any call failed: then there is nothing to compare */
    static Result call(int threads, int millis, Call call) throws InterruptedException {
        Histogram times = new ConcurrentHistogram(LONGEST, 3);
        long start = System.nanoTime();
        long end = start + TimeUnit.MILLISECONDS.toNanos(millis);
        Workers callers = new Workers(threads, number -> {
            long before = System.nanoTime();
            while (before - end < 0) {
                call.make();
                long after = System.nanoTime();
                times.recordValue(Math.min(after - before, LONGEST));
                before = after;
            }
        });
        callers.join("A call failed");
        return new Result(times.getTotalCount(), System.nanoTime() - start, times.getValueAtPercentile(50));
    }
}
