package dev.lockstep.bench;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;

/**
 * One round of the benchmark of writes that replicas must confirm. It measures the throughput and latency of one write method. A writer is
 * a logical client with one write in flight; several writers may share a thread.
 */
final class DurableRound {

    private static final String VALUE = "v".repeat(100);
    private static final int KEYS = 10_000;
    private static final long TIMEOUT_SECONDS = 30;

    private final WriteMethod method;
    private final int writers;
    private final Histogram latencies = new ConcurrentHistogram(TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS), 3);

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
        CountDownLatch startSignal = new CountDownLatch(1);
        long[] endNanos = new long[1];
        Workers threads = new Workers(method.threads(), firstWriter -> {
            startSignal.await();
            write(firstWriter, endNanos[0]);
        });
        long startNanos = System.nanoTime();
        endNanos[0] = startNanos + TimeUnit.MILLISECONDS.toNanos(millis);
        startSignal.countDown();
        threads.join(method.name() + " failed");
        long nanos = System.nanoTime() - startNanos;
        return new double[] {latencies.getTotalCount() * 1e9 / nanos, micros(50), micros(99)};
    }

    /** Runs one thread's writers in rotation: {@code firstWriter}, {@code firstWriter + threads}, and so on. */
    private void write(int firstWriter, long endNanos) throws Exception {
        Deque<CompletableFuture<?>> inFlight = new ArrayDeque<>();
        int writer = firstWriter;
        for (int n = firstWriter; System.nanoTime() - endNanos < 0; n += method.threads()) {
            if (writer >= writers) {
                writer = firstWriter;
            }
            // The right side is the number of this thread's writers. If all are busy, wait for the oldest write.
            if (inFlight.size() == (writers - firstWriter + method.threads() - 1) / method.threads()) {
                inFlight.removeFirst().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
            long startNanos = System.nanoTime();
            inFlight.add(method.write()
                    .set(writer, "key:" + n % KEYS, VALUE)
                    .whenComplete((ok, failure) -> latencies.recordValue(System.nanoTime() - startNanos))
                    .toCompletableFuture());
            writer += method.threads();
        }
        for (CompletableFuture<?> last : inFlight) {
            last.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
    }

    private double micros(double percentile) {
        return latencies.getValueAtPercentile(percentile) / 1_000.0;
    }
}
