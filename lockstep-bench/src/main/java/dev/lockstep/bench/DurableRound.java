package dev.lockstep.bench;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/** One round of one write method, which measures the throughput and the latency of its writes. */
final class DurableRound {

    private static final String VALUE = "v".repeat(100);
    private static final int KEYS = 10_000;
    private static final long PATIENCE_SECONDS = 30;

    private final WriteMethod method;
    private final int writers;
    private final Histogram latencies = new ConcurrentHistogram(TimeUnit.SECONDS.toNanos(PATIENCE_SECONDS), 3);

    DurableRound(WriteMethod method, int writers) {
        this.method = method;
        this.writers = writers;
    }

    /**
     * Keeps one write per writer in flight for the given time, and waits for the last one.
     *
     * @return writes per second, and the median and 99th percentile of their latency in microseconds
     */
    double[] run(long millis) throws InterruptedException {
        CountDownLatch begun = new CountDownLatch(1);
        long[] end = new long[1];
        Workers threads = new Workers(method.threads(), first -> {
            begun.await();
            write(first, end[0]);
        });
        long start = System.nanoTime();
        end[0] = start + TimeUnit.MILLISECONDS.toNanos(millis);
        begun.countDown();
        threads.join(method.name() + " failed");
        long nanos = System.nanoTime() - start;
        return new double[] {latencies.getTotalCount() * 1e9 / nanos, micros(50), micros(99)};
    }

    /** Runs the writers of one thread. A writer starts its next write when its last one, the oldest in flight, has ended. */
    private void write(int first, long end) throws Exception {
        Deque<CompletableFuture<?>> inFlight = new ArrayDeque<>();
        int writer = first;
        for (int n = first; System.nanoTime() - end < 0; n += method.threads()) {
            if (writer >= writers) {
                writer = first;
            }
            if (inFlight.size() == (writers - first + method.threads() - 1) / method.threads()) {
                inFlight.removeFirst().get(PATIENCE_SECONDS, TimeUnit.SECONDS);
            }
            long start = System.nanoTime();
            inFlight.add(method.write()
                    .of(writer, "key:" + n % KEYS, VALUE)
                    .whenComplete((ok, failure) -> latencies.recordValue(System.nanoTime() - start))
                    .toCompletableFuture());
            writer += method.threads();
        }
        for (CompletableFuture<?> last : inFlight) {
            last.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
        }
    }

    private double micros(double percentile) {
        return latencies.getValueAtPercentile(percentile) / 1_000.0;
    }
}
