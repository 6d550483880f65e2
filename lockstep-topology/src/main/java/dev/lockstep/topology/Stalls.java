package dev.lockstep.topology;

import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/**
 * Measures for how long this process could not read answers, because its network threads were overloaded or got no processor. A tick
 * goes round these threads. The time by which a round is overdue is a stall. Thread-safe.
 */
final class Stalls implements AutoCloseable {

    private static final long PAUSE = Duration.ofMillis(200).toNanos();
    private static final long LONGEST_ROUND = Duration.ofMillis(250).toNanos();

    private final List<EventExecutor> threads = new ArrayList<>();
    private long roundAt = System.nanoTime();
    private long ofEarlierRounds;
    private volatile boolean closed;

    Stalls(EventExecutorGroup networkThreads) {
        networkThreads.forEach(threads::add);
        pass(0);
    }

    /** The nanoseconds of all stalls so far. */
    synchronized long total() {
        return ofEarlierRounds + Math.max(0, System.nanoTime() - roundAt - LONGEST_ROUND);
    }

    private synchronized void beginRound() {
        ofEarlierRounds = total();
        roundAt = System.nanoTime();
    }

    private void pass(int next) {
        if (closed) {
            return;
        }
        try {
            if (next < threads.size()) {
                threads.get(next).execute(() -> pass(next + 1));
            } else {
                beginRound();
                var unused = threads.get(0).schedule(() -> pass(1), PAUSE, TimeUnit.NANOSECONDS);
            }
        } catch (RejectedExecutionException ended) {
            closed = true;
        }
    }

    @Override
    public void close() {
        closed = true;
    }
}
