package dev.lockstep.spring.internal.connection;

import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import io.lettuce.core.pubsub.api.reactive.RedisPubSubReactiveCommands;
import io.netty.util.concurrent.FastThreadLocalThread;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.reactivestreams.Publisher;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.core.scheduler.Schedulers;

/**
 * Moves the callbacks of reactive commands off the client's I/O threads.
 *
 * <p>Spring Data Redis has separate connections for its blocking and its reactive API, so a reactive callback can make a blocking call.
 * {@code @Cacheable} relies on that to store the value of a {@code Mono}. Lockstep serves both APIs with one connection, whose I/O thread
 * must stay free to read the reply. Each I/O thread has one callback thread, which keeps replies in order.
 */
public final class CallbackThreads {

    /** Runs a task at once, unless it is submitted by an I/O thread. */
    public static final Executor EXECUTOR = CallbackThreads::execute;

    private static final long IDLE_SECONDS = 5;
    private static final Scheduler SCHEDULER = Schedulers.fromExecutor(EXECUTOR);
    private static final ThreadLocal<Executor> BY_IO_THREAD = ThreadLocal.withInitial(CallbackThreads::newExecutor);

    /** Counts as an event loop, since it serves many callers. Unlike Reactor's threads and like Lettuce's, it tolerates {@code block()}. */
    private static final class CallbackThread extends FastThreadLocalThread {
        CallbackThread(Runnable task) {
            super(task, "lockstep-callback");
            setDaemon(true);
        }
    }

    private CallbackThreads() {}

    /** Returns a {@code Mono} for a {@code Mono}, and else a {@code Flux}. */
    public static <T> Publisher<T> publishOn(Publisher<T> reply) {
        return reply instanceof Mono<T> mono
                ? mono.publishOn(SCHEDULER)
                : Flux.from(reply).publishOn(SCHEDULER);
    }

    /** Returns a view of the connection that delivers the messages of reactive subscriptions on a callback thread. */
    public static StatefulRedisPubSubConnection<?, ?> wrapPubSub(StatefulRedisPubSubConnection<?, ?> connection) {
        Object commands = InterfaceProxy.of(RedisPubSubReactiveCommands.class, (method, arguments) -> {
            Object result = InterfaceProxy.invokeOn(connection.reactive(), method, arguments);
            return result instanceof Flux<?> messages ? publishOn(messages) : result;
        });
        return InterfaceProxy.of(
                StatefulRedisPubSubConnection.class,
                (method, arguments) -> method.getName().equals("reactive")
                        ? commands
                        : InterfaceProxy.invokeOn(connection, method, arguments));
    }

    private static void execute(Runnable task) {
        Thread current = Thread.currentThread();
        if (current instanceof FastThreadLocalThread
                && !(current instanceof CallbackThread)
                && !Schedulers.isInNonBlockingThread()) {
            BY_IO_THREAD.get().execute(task);
        } else {
            task.run();
        }
    }

    /** Needs no shutdown, since its thread ends when idle. So it also delivers the failures of a client that is closing. */
    private static Executor newExecutor() {
        ThreadPoolExecutor executor = new ThreadPoolExecutor(
                1, 1, IDLE_SECONDS, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), CallbackThread::new);
        executor.allowCoreThreadTimeOut(true);
        return executor;
    }
}
