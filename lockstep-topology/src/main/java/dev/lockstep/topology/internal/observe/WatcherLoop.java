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

/** The daemon thread of one or many watchers. A watcher gets a turn when it has tasks, or when the time that it asked for has come. */
public final class WatcherLoop implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);
    private static final AtomicInteger NUMBER = new AtomicInteger();
    private static final long IDLE = Duration.ofMinutes(1).toNanos();
    private static final long AFTER_A_FAILURE = Duration.ofMillis(10).toNanos();
    private static final long MILLIS_TO_END = 2_000;

    /** The work of one watcher. */
    @FunctionalInterface
    public interface Turn {
        /**
         * Does what is due, and returns the nanoseconds until the next turn.
         *
         * @param news whether tasks have run since the last turn that succeeded
         */
        long take(boolean news);
    }

    /** One watcher's place in the loop. Its tasks run on the loop's thread, before its next turn. */
    public final class Seat implements Executor {
        private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
        private final Turn turn;
        private final Consumer<Error> stopped;
        private long due = System.nanoTime();
        private boolean news;

        private Seat(Turn turn, Consumer<Error> stopped) {
            this.turn = turn;
            this.stopped = stopped;
        }

        @Override
        public void execute(Runnable task) {
            tasks.add(task);
            wake();
        }

        public void begin() {
            seats.add(this);
            wake();
        }

        public void leave() {
            seats.remove(this);
        }

        private void serve() {
            long wait = AFTER_A_FAILURE;
            try {
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    news = true;
                    task.run();
                }
                if (!closed) {
                    wait = turn.take(news);
                    news = false;
                }
            } catch (RuntimeException e) {
                LOG.warn("A turn of the topology loop failed; the loop continues", e);
            }
            due = System.nanoTime() + wait;
        }
    }

    private final List<Seat> seats = new CopyOnWriteArrayList<>();
    private final AtomicBoolean woken = new AtomicBoolean();
    private final Thread thread = new Thread(this::run, "lockstep-topology-" + NUMBER.incrementAndGet());
    private final long linger;
    private volatile boolean closed;

    /** @param linger for how long tasks are collected after the first one, so that one turn serves them all */
    public WatcherLoop(Duration linger) {
        this.linger = linger.toNanos();
        thread.setDaemon(true);
    }

    public void start() {
        thread.start();
    }

    /**
     * A place for a watcher, whose turns follow after {@link Seat#begin}.
     *
     * @param stopped takes the error that has ended the thread
     */
    public Seat seat(Turn turn, Consumer<Error> stopped) {
        return new Seat(turn, stopped);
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
                await(serveAll());
            }
        } catch (Error e) {
            LOG.error("Lockstep has stopped watching the topology", e);
            seats.forEach(seat -> seat.stopped.accept(e));
            throw e;
        }
    }

    /** Returns when the next turn is due. */
    private long serveAll() {
        long next = System.nanoTime() + IDLE;
        for (Seat seat : seats) {
            if (!seat.tasks.isEmpty() || System.nanoTime() - seat.due >= 0) {
                seat.serve();
            }
            next = seat.due - next < 0 ? seat.due : next;
        }
        return next;
    }

    private void await(long due) {
        while (!woken.get() && System.nanoTime() - due < 0) {
            parkUntil(due);
        }
        long collected = System.nanoTime() + linger;
        while (woken.get() && System.nanoTime() - collected < 0) {
            parkUntil(collected);
        }
    }

    private static void parkUntil(long moment) {
        boolean unused = Thread.interrupted(); // a listener may have left the flag set, and no park would wait then
        LockSupport.parkNanos(moment - System.nanoTime());
    }

    /** Ends the thread, and waits briefly for a turn that is under way. */
    @Override
    public void close() {
        closed = true;
        wake();
        if (Thread.currentThread() == thread) {
            return;
        }
        boolean interrupted = Thread.interrupted(); // a caller that closes because of an interrupt waits too
        try {
            thread.join(MILLIS_TO_END);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
