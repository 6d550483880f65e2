package dev.lockstep.bench;

import java.util.concurrent.TimeUnit;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** Threads that make one call after another for a given time. */
final class Callers {

    private static final long MAX_LATENCY_NANOS = TimeUnit.MINUTES.toNanos(1);

    private Callers() {}

    /** One blocking call. */
    interface Call {
        void make() throws Exception;
    }

    /**
     * @param elapsedNanos from the start of the first thread to the end of the last
     * @param medianNanos the median duration of a call, in nanoseconds
     */
    record Result(long count, long elapsedNanos, long medianNanos) {}

    /** @throws IllegalStateException if any call failed: then there is nothing to compare */
    static Result measure(int threads, int millis, Call call) throws InterruptedException {
        Histogram latencies = new ConcurrentHistogram(MAX_LATENCY_NANOS, 3);
        long startNanos = System.nanoTime();
        long endNanos = startNanos + TimeUnit.MILLISECONDS.toNanos(millis);
        Workers callers = new Workers(threads, number -> {
            long beforeNanos = System.nanoTime();
            while (beforeNanos - endNanos < 0) {
                call.make();
                long afterNanos = System.nanoTime();
                latencies.recordValue(Math.min(afterNanos - beforeNanos, MAX_LATENCY_NANOS));
                beforeNanos = afterNanos;
            }
        });
        callers.join("A call failed");
        return new Result(
                latencies.getTotalCount(), System.nanoTime() - startNanos, latencies.getValueAtPercentile(50));
    }
}
