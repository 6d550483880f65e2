package dev.lockstep.bench;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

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
        var failure = new AtomicReference<@Nullable Throwable>();
        long start = System.nanoTime();
        long end = start + TimeUnit.MILLISECONDS.toNanos(millis);
        List<Thread> all = new ArrayList<>();
        for (int i = 0; i < threads; i++) {
            Thread thread = new Thread(() -> {
                try {
                    long before = System.nanoTime();
                    while (before - end < 0) {
                        call.make();
                        long after = System.nanoTime();
                        times.recordValue(Math.min(after - before, LONGEST));
                        before = after;
                    }
                } catch (Throwable e) {
                    failure.compareAndSet(null, e);
                }
            });
            all.add(thread);
            thread.start();
        }
        for (Thread thread : all) {
            thread.join();
        }
        Throwable why = failure.get();
        if (why != null) {
            throw new IllegalStateException("A call failed", why);
        }
        return new Result(times.getTotalCount(), System.nanoTime() - start, times.getValueAtPercentile(50));
    }
}
