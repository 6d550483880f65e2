package dev.lockstep.client.internal.runtime;

import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A thread that runs actions at their time, and those with the same time in order. The JDK's executors do not fit, since their thread
 * shares a lock with all who submit. Thread-safe.
 */
final class TimerThread {

    private static final Logger log = LoggerFactory.getLogger(TimerThread.class);

    private static final long IDLE_NANOS = TimeUnit.HOURS.toNanos(1);

    private record Task(long dueAtNanos, long sequence, Runnable action) implements Comparable<Task> {
        @Override
        public int compareTo(Task other) {
            long difference = dueAtNanos - other.dueAtNanos;
            return difference != 0 ? Long.signum(difference) : Long.compare(sequence, other.sequence);
        }
    }

    private final LongSupplier clock;
    private final Thread thread;
    private final Queue<Task> submitted = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean started = new AtomicBoolean();
    private volatile long wakesAtNanos;
    private volatile boolean closed;

    TimerThread(ThreadFactory threads, LongSupplier clock) {
        this.clock = clock;
        this.thread = threads.newThread(this::run);
        thread.setDaemon(true);
    }

    /** Drops the action once this is closed. */
    void schedule(long delayNanos, Runnable action) {
        if (closed) {
            return;
        }
        long dueAtNanos = clock.getAsLong() + Math.max(0, delayNanos);
        submitted.add(new Task(dueAtNanos, 0, action));
        if (!started.get() && started.compareAndSet(false, true)) {
            thread.start();
        } else if (dueAtNanos - wakesAtNanos < 0) {
            LockSupport.unpark(thread);
        }
    }

    private void run() {
        Queue<Task> tasks = new PriorityQueue<>();
        for (long sequence = 0; !closed; ) {
            for (Task task = submitted.poll(); task != null; task = submitted.poll()) {
                tasks.add(new Task(task.dueAtNanos, sequence++, task.action));
            }
            Thread.interrupted(); // a callback may have set it, and parking would then spin
            long nowNanos = clock.getAsLong();
            long waitNanos = tasks.isEmpty() ? IDLE_NANOS : tasks.element().dueAtNanos - nowNanos;
            if (waitNanos <= 0) {
                runSafely(tasks.remove().action);
                continue;
            }
            wakesAtNanos = nowNanos + waitNanos;
            if (submitted.isEmpty() && !closed) { // after the write, so that any later task wakes this thread
                LockSupport.parkNanos(this, waitNanos);
            }
        }
    }

    private void runSafely(Runnable action) {
        try {
            action.run();
        } catch (Throwable e) {
            log.error("A task on {} has failed", thread.getName(), e);
        }
    }

    void close() {
        closed = true;
        LockSupport.unpark(thread);
    }
}
