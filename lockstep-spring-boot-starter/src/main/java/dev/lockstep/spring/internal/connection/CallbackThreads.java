package dev.lockstep.spring.internal.connection;

import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.pubsub.api.reactive.RedisPubSubReactiveCommands;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.List;
import java.util.concurrent.LinkedTransferQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.reactivestreams.Publisher;
import org.reactivestreams.Subscription;
import reactor.core.CoreSubscriber;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.Operators;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;
import reactor.util.context.Context;

/**
 * A group of threads that take the callbacks of reactive commands off the client's I/O threads.
 *
 * <p>Spring Data Redis has separate connections for its blocking and its reactive API, so a reactive callback can make a blocking call.
 * {@code @Cacheable} relies on that to store the value of a {@code Mono}. Lockstep serves both APIs with one connection, whose I/O thread
 * must stay free to read the reply.
 */
public final class CallbackThreads {

    static final int COUNT = Math.max(2, Runtime.getRuntime().availableProcessors());

    /** For callbacks that need no order relative to commands: Pub/Sub messages and near cache loads. */
    public static final CallbackThreads SHARED = new CallbackThreads();

    private static final long IDLE_SECONDS = 5;

    private final List<Scheduler> threads =
            Stream.generate(CallbackThreads::newThread).limit(COUNT).toList();
    private final AtomicInteger turn = new AtomicInteger();

    /** Of Netty's thread class, so that Lockstep treats it as an event loop. Reactor's own threads would forbid {@code block()}. */
    private static final class CallbackThread extends FastThreadLocalThread {
        CallbackThread(Runnable task) {
            super(task, "lockstep-callback");
            setDaemon(true);
        }
    }

    /** Returns the same thread for the same index, which may be any number. */
    public Scheduler get(int index) {
        return threads.get(Math.floorMod(index, threads.size()));
    }

    /** Returns the threads in turn. */
    public Scheduler next() {
        return get(turn.getAndIncrement());
    }

    /**
     * Delivers signals on the thread in the order of their arrival, also relative to other publishers on that thread. Returns a
     * {@code Mono} for a {@code Mono}, and else a {@code Flux}.
     */
    public static <T> Publisher<T> publishOn(Publisher<T> reply, Scheduler thread) {
        if (reply instanceof Mono<T> mono) {
            return mono.publishOn(thread);
        }
        // Not Flux.publishOn: its task is queued at the first request, and could then overtake earlier replies.
        return Flux.from(reply)
                .hide() // or Reactor's operator fusion would bypass the subscriber below
                .transform(Operators.<T, T>lift((source, actual) -> new SchedulingSubscriber<>(actual, thread)))
                .onBackpressureBuffer(); // requests everything, so that a whole reply is queued at once
    }

    /** Returns a view of the connection that delivers the messages of reactive subscriptions on a callback thread. */
    public static StatefulRedisPubSubConnection<?, ?> wrapPubSub(StatefulRedisPubSubConnection<?, ?> connection) {
        Scheduler thread = SHARED.next();
        return InterfaceProxy.of(StatefulRedisPubSubConnection.class, (method, arguments) -> {
            Object result = InterfaceProxy.invokeOn(connection, method, arguments);
            return result instanceof RedisPubSubReactiveCommands<?, ?> commands ? wrap(commands, thread) : result;
        });
    }

    private static RedisPubSubReactiveCommands<?, ?> wrap(
            RedisPubSubReactiveCommands<?, ?> commands, Scheduler thread) {
        return InterfaceProxy.of(RedisPubSubReactiveCommands.class, (method, arguments) -> {
            Object result = InterfaceProxy.invokeOn(commands, method, arguments);
            return result instanceof Flux<?> messages ? publishOn(messages, thread) : result;
        });
    }

    /** Needs no shutdown, since the thread ends when idle. So it also delivers the failures of a client that is closing. */
    private static Scheduler newThread() {
        // The queue is lock-free, so that no subscriber delays an event loop.
        ThreadPoolExecutor executor = new ThreadPoolExecutor(
                1, 1, IDLE_SECONDS, TimeUnit.SECONDS, new LinkedTransferQueue<>(), CallbackThread::new);
        executor.allowCoreThreadTimeOut(true);
        return Schedulers.fromExecutor(executor);
    }

    private record SchedulingSubscriber<T>(CoreSubscriber<? super T> actual, Scheduler thread)
            implements CoreSubscriber<T> {

        @Override
        public Context currentContext() {
            return actual.currentContext();
        }

        @Override
        public void onSubscribe(Subscription subscription) {
            actual.onSubscribe(subscription);
        }

        @Override
        public void onNext(T value) {
            thread.schedule(() -> actual.onNext(value));
        }

        @Override
        public void onError(Throwable failure) {
            thread.schedule(() -> actual.onError(failure));
        }

        @Override
        public void onComplete() {
            thread.schedule(actual::onComplete);
        }
    }
}
