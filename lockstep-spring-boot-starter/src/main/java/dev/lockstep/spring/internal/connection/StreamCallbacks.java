package dev.lockstep.spring.internal.connection;

import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Delivers the entries of a stream and the replies to their acknowledgements on one thread, each reply in one piece. Otherwise an
 * acknowledgement makes the subscriber request more in the middle of a reply, and Spring's {@code StreamReceiver} then reorders entries.
 *
 * <p>There is one exception, since a subscriber may block that thread until a later reply arrives. So a <em>watchdog</em> observes each
 * delivery that is queued behind a running one, and moves it to another thread if the running one blocks.
 */
public final class StreamCallbacks {

    private static final long CHECK_INTERVAL_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    private final CallbackThreads threads = new CallbackThreads();
    private final CallbackThreads watchdogs = new CallbackThreads();
    private final List<Lane> lanes = IntStream.range(0, CallbackThreads.COUNT)
            .mapToObj(index -> new Lane(threads.get(index), watchdogs.get(index)))
            .toList();

    /** Whether this method of Lettuce's API reads or acknowledges entries. */
    public static boolean handles(String method) {
        return method.startsWith("xread") || method.startsWith("xack") || method.startsWith("xdel");
    }

    /** Returns a {@code Mono} for a {@code Mono}, and else a {@code Flux}. */
    public <T> Publisher<T> publishOn(Publisher<T> reply, int streamHash) {
        Scheduler lane = Schedulers.fromExecutor(lanes.get(Math.floorMod(streamHash, lanes.size()))::execute);
        return reply instanceof Mono<T> mono
                ? mono.publishOn(lane)
                : Flux.from(reply)
                        .collectList()
                        .publishOn(lane)
                        .flatMapIterable(entries -> entries)
                        .hide();
    }

    private static final class Lane {

        private final Scheduler thread;
        private final Scheduler watchdog;
        private volatile @Nullable Thread deliveringThread;

        Lane(Scheduler thread, Scheduler watchdog) {
            this.watchdog = watchdog;
            this.thread = thread;
        }

        void execute(Runnable delivery) {
            AtomicBoolean taken = new AtomicBoolean();
            thread.schedule(() -> {
                if (taken.compareAndSet(false, true)) {
                    deliveringThread = Thread.currentThread();
                    try {
                        delivery.run();
                    } finally {
                        deliveringThread = null;
                    }
                }
            });
            if (deliveringThread != null && !taken.get()) {
                watchdog.schedule(() -> divertIfBlocked(delivery, taken));
            }
        }

        /** Polls until the lane's thread takes the delivery or is blocked. The thread that sets {@code taken} runs the delivery. */
        private void divertIfBlocked(Runnable delivery, AtomicBoolean taken) {
            while (!taken.get()) {
                Thread current = deliveringThread;
                if (current != null
                        && current.getState() != Thread.State.RUNNABLE
                        && taken.compareAndSet(false, true)) {
                    Schedulers.boundedElastic().schedule(delivery);
                    return;
                }
                LockSupport.parkNanos(CHECK_INTERVAL_NANOS);
            }
        }
    }
}
