package dev.lockstep.spring.internal.session;

import dev.lockstep.spring.internal.connection.BlockingStreamReads;
import dev.lockstep.spring.internal.connection.CallbackThreads;
import dev.lockstep.spring.internal.connection.ExceptionTranslation;
import dev.lockstep.spring.internal.connection.InterfaceProxy;
import dev.lockstep.spring.internal.connection.ReactiveCrossSlotFallback;
import dev.lockstep.spring.internal.connection.StreamCallbacks;
import dev.lockstep.spring.internal.connection.ViewConnections;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import io.lettuce.core.XReadArgs.StreamOffset;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.reactive.RedisReactiveCommands;
import io.lettuce.core.cluster.SlotHash;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import org.springframework.dao.DataAccessException;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.scheduler.Scheduler;
import reactor.util.context.ContextView;

/**
 * Builds the connection proxy for Spring Data's reactive commands. Each command runs in the session of its HTTP request, taken from the
 * subscriber's Reactor context or else from the thread. Replies move off the I/O thread, so that callbacks may block, and Lockstep's
 * exceptions are translated. Spring Data's reactive connection cannot be subclassed, so this proxies the Lettuce connection below it.
 *
 * @param connections returns the connection of a request, or the shared one for null
 * @param blocking whether the commands may block in the server, like BLPOP
 */
record ReactiveCalls(
        Function<@Nullable RequestSession, StatefulRedisConnection<ByteBuffer, ByteBuffer>> connections,
        ReactiveCrossSlotFallback crossSlotFallback,
        CallbackThreads callbackThreads,
        StreamCallbacks streamCallbacks,
        Supplier<Topology> topology,
        boolean blocking) {

    /** A connection without state, which all requests share. */
    @SuppressWarnings("unchecked")
    StatefulRedisConnection<ByteBuffer, ByteBuffer> connection() {
        Object commands = InterfaceProxy.of(RedisReactiveCommands.class, this::deferUntilSubscribed);
        return InterfaceProxy.of(
                StatefulRedisConnection.class,
                (method, arguments) -> method.getName().equals("reactive")
                        ? commands
                        : InterfaceProxy.invokeOn(connections.apply(null), method, arguments));
    }

    /** The Reactor context, and so the request's session, is known only when a command is subscribed to. */
    private @Nullable Object deferUntilSubscribed(Method method, @Nullable Object @Nullable [] arguments)
            throws Throwable {
        if (method.getReturnType() == Mono.class) {
            return Mono.deferContextual(context -> (Mono<?>) call(context, method, arguments))
                    .onErrorResume(failure -> Mono.from(recover(failure, method, arguments)));
        }
        if (method.getReturnType() == Flux.class) {
            return Flux.deferContextual(context -> call(context, method, arguments))
                    .onErrorResume(failure -> recover(failure, method, arguments));
        }
        return InterfaceProxy.invokeOn(ViewConnections.reactive(connections.apply(null)), method, arguments);
    }

    private Publisher<?> call(ContextView context, Method method, @Nullable Object @Nullable [] arguments) {
        RequestSession contextSession = context.getOrDefault(RequestSession.KEY, null);
        RequestSession request = contextSession != null ? contextSession : RequestSession.current();
        Publisher<?> reply;
        try {
            var command = (Publisher<?>)
                    InterfaceProxy.invokeOn(ViewConnections.reactive(connections.apply(request)), method, arguments);
            reply = StreamCallbacks.handles(method.getName()) // a stream's reads and acknowledgements share a thread
                    ? streamCallbacks.publishOn(command, Objects.hashCode(firstKey(arguments)))
                    : CallbackThreads.publishOn(command, callbackThread(arguments));
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
        // If the session came from the thread and not from the Reactor context, the call may be fire-and-forget, as
        // cache updates are. Track it, so that the HTTP response waits for it.
        return contextSession == null && request != null && !blocking ? request.trackPending(reply) : reply;
    }

    /**
     * Chooses one thread per shard, which keeps its replies in order. The thread that emits a reply cannot decide this: Lettuce emits a
     * quick reply on the subscriber's thread.
     */
    private Scheduler callbackThread(@Nullable Object @Nullable [] arguments) {
        if (blocking) {
            return callbackThreads.next(); // each has its own connection
        }
        Topology current = topology.get();
        ByteBuffer key = current.shards().size() > 1 ? firstKey(arguments) : null;
        Shard shard = key == null ? null : current.shardOf(SlotHash.getSlot(key.duplicate()));
        return callbackThreads.get(shard == null ? 0 : current.shards().indexOf(shard));
    }

    private static @Nullable ByteBuffer firstKey(@Nullable Object @Nullable [] arguments) {
        for (int i = 0; arguments != null && i < arguments.length; i++) {
            if (arguments[i] instanceof ByteBuffer key) {
                return key;
            }
            Object first = arguments[i] instanceof Object[] keys && keys.length > 0 ? keys[0] : null;
            if ((first instanceof StreamOffset<?> stream ? stream.getName() : first) instanceof ByteBuffer key) {
                return key;
            }
        }
        return null;
    }

    /** In an outage, a blocking stream read ends without entries. A cross-slot command is emulated. Other failures are translated. */
    @SuppressWarnings("unchecked") // a fallback has the type of the reply
    private <T> Publisher<T> recover(Throwable failure, Method method, @Nullable Object @Nullable [] arguments) {
        if (blocking && method.getName().startsWith("xread") && BlockingStreamReads.isOutage(failure)) {
            return Flux.empty();
        }
        Publisher<?> fallback = crossSlotFallback.fallbackFor(failure, method, arguments);
        if (fallback != null) {
            return CallbackThreads.publishOn((Publisher<T>) fallback, callbackThread(arguments));
        }
        DataAccessException translated = ExceptionTranslation.translate(failure);
        return Flux.error(translated != null ? translated : failure);
    }
}
