package dev.lockstep.topology.internal.observe;

import dev.lockstep.topology.TopologyWatcher;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An event loop on one daemon thread, for one or many topology watchers. It runs a watcher's cycle when the watcher has queued tasks, or
 * when its requested delay has passed.
 */
public final class WatcherLoop implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);
    private static final AtomicInteger THREAD_COUNTER = new AtomicInteger();
    private static final long IDLE_WAIT_NANOS = Duration.ofMinutes(1).toNanos();
    private static final long RETRY_DELAY_NANOS = Duration.ofMillis(10).toNanos();
    private static final long JOIN_TIMEOUT_MILLIS = 2_000;

    @FunctionalInterface
    public interface Cycle {
        /**
         * Does what is due, and returns the nanoseconds until the next cycle.
         *
         * @param hasEvents whether tasks have run since the last successful cycle
         */
        long run(boolean hasEvents);
    }

    /** One watcher's registration. Its tasks run on the loop's thread, before its next cycle. */
    public final class Registration implements Executor {
        private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
        private final Cycle cycle;
        private final Consumer<Error> onFatalError;
        private long dueNanos = System.nanoTime();
        private boolean hasEvents;

        private Registration(Cycle cycle, Consumer<Error> onFatalError) {
            this.cycle = cycle;
            this.onFatalError = onFatalError;
        }

        @Override
        public void execute(Runnable task) {
            tasks.add(task);
            wake();
        }

        public void activate() {
            registrations.add(this);
            wake();
        }

        public void cancel() {
            registrations.remove(this);
        }

        private void runTasksAndCycle() {
            long delayNanos = RETRY_DELAY_NANOS;
            try {
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    hasEvents = true;
                    task.run();
                }
                if (!closed) {
                    delayNanos = cycle.run(hasEvents);
                    hasEvents = false;
                }
            } catch (RuntimeException e) {
                LOG.warn("A topology refresh failed; monitoring continues", e);
            }
            dueNanos = System.nanoTime() + delayNanos;
        }
    }

    private final List<Registration> registrations = new CopyOnWriteArrayList<>();
    private final AtomicBoolean woken = new AtomicBoolean();
    private final Thread thread = Thread.ofPlatform()
            .name("lockstep-topology-" + THREAD_COUNTER.incrementAndGet())
            .daemon()
            .unstarted(this::run);
    private final long lingerNanos;
    private volatile boolean closed;

    /** @param linger for how long tasks are collected after the first one, so that one cycle handles them all */
    public WatcherLoop(Duration linger) {
        this.lingerNanos = linger.toNanos();
    }

    public void start() {
        thread.start();
    }

    /**
     * Creates a registration, whose cycles start once it is activated.
     *
     * @param onFatalError receives the error that has terminated the thread
     */
    public Registration register(Cycle cycle, Consumer<Error> onFatalError) {
        return new Registration(cycle, onFatalError);
    }

    private void wake() {
        if (!woken.getAndSet(true)) {
            LockSupport.unpark(thread);
        }
    }

    private void run() {
        try {
            while (!closed) {
                woken.set(false);
                await(runDueCycles());
            }
        } catch (Error e) {
            LOG.error(
                    "Lockstep has stopped watching the topology after a fatal error, so failovers will not be"
                            + " detected. Restart the application",
                    e);
            registrations.forEach(registration -> registration.onFatalError.accept(e));
            throw e;
        }
    }

    /** Runs the cycles that are due, and returns the time of the next. */
    private long runDueCycles() {
        long nextDueNanos = System.nanoTime() + IDLE_WAIT_NANOS;
        for (Registration registration : registrations) {
            if (!registration.tasks.isEmpty() || System.nanoTime() - registration.dueNanos >= 0) {
                registration.runTasksAndCycle();
            }
            nextDueNanos = registration.dueNanos - nextDueNanos < 0 ? registration.dueNanos : nextDueNanos;
        }
        return nextDueNanos;
    }

    private void await(long dueNanos) {
        while (!woken.get() && System.nanoTime() - dueNanos < 0) {
            parkUntil(dueNanos);
        }
        long lingerEndNanos = System.nanoTime() + lingerNanos;
        while (woken.get() && System.nanoTime() - lingerEndNanos < 0) {
            parkUntil(lingerEndNanos);
        }
    }

    private static void parkUntil(long deadlineNanos) {
        var _ = Thread.interrupted(); // a listener may have left the flag set, and no park would wait then
        LockSupport.parkNanos(deadlineNanos - System.nanoTime());
    }

    /** Stops the thread, and waits briefly for a running cycle. */
    @Override
    public void close() {
        closed = true;
        wake();
        if (Thread.currentThread() == thread) {
            return;
        }
        boolean interrupted = Thread.interrupted(); // a caller that closes because of an interrupt waits too
        try {
            thread.join(JOIN_TIMEOUT_MILLIS);
        } catch (InterruptedException _) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
