package dev.lockstep.watch;

import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs alarms, and hands them to each receiver in order. Each receiver has a thread, so that a slow one holds nothing else up. */
final class Alarms implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Alarms.class);
    private static final int MOST_WAITING = 10_000;
    private static final long SECONDS_TO_FINISH = 5;

    private final Map<AlarmReceiver, ExecutorService> queues = new LinkedHashMap<>();
    private final AtomicLong failed = new AtomicLong();

    Alarms(List<AlarmReceiver> receivers) {
        for (AlarmReceiver receiver : receivers) {
            queues.put(
                    receiver,
                    new ThreadPoolExecutor(
                            1,
                            1,
                            0,
                            TimeUnit.SECONDS,
                            new LinkedBlockingQueue<>(MOST_WAITING),
                            Threads.named("lockstep-alarm")));
        }
    }

    void raise(Alarm alarm) {
        LOG.info("{}", alarm.summary());
        queues.forEach((receiver, queue) -> {
            try {
                queue.execute(() -> deliver(receiver, alarm));
            } catch (RejectedExecutionException full) {
                fail(alarm, MOST_WAITING + " others are waiting");
            }
        });
    }

    private void deliver(AlarmReceiver receiver, Alarm alarm) {
        try {
            receiver.deliver(alarm);
        } catch (IOException | RuntimeException e) {
            fail(alarm, String.valueOf(e.getMessage()));
        } catch (InterruptedException e) {
            fail(alarm, "watch is ending");
        }
    }

    private void fail(Alarm alarm, String why) {
        failed.incrementAndGet();
        LOG.warn("An alarm was not delivered, because {}: {}", why, alarm.summary());
    }

    /** How many deliveries have failed. */
    long failed() {
        return failed.get();
    }

    @Override
    public void close() {
        for (ExecutorService queue : queues.values()) {
            queue.shutdown();
            if (!Threads.awaitEnd(queue, SECONDS_TO_FINISH)) {
                LOG.warn(
                        "{} alarms were still waiting, and are not delivered",
                        queue.shutdownNow().size());
                Threads.awaitEnd(queue, 1);
            }
        }
    }
}
