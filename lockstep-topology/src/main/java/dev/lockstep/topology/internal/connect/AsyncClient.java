package dev.lockstep.topology.internal.connect;

import io.lettuce.core.ConnectionBuilder;
import io.lettuce.core.ConnectionFuture;
import io.lettuce.core.RedisChannelHandler;
import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.metrics.CommandLatencyRecorder;
import io.lettuce.core.protocol.PushHandler;
import io.lettuce.core.resource.ClientResources;
import io.netty.bootstrap.Bootstrap;
import io.netty.channel.EventLoop;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * A Lettuce client whose connections have no {@code sync()}. Lettuce builds that dynamic proxy of a thousand methods with the first
 * connection, even if it is never used, which costs most of a second of CPU time at startup.
 *
 * <p>It also records each connection's event loop, so that callers can distinguish an unresponsive server from a stalled thread. Not final,
 * because simulation tests replace its sockets.
 */
public class AsyncClient extends LentClient {

    /** The event loop of each connection, including those still connecting. */
    private final Map<Object, EventLoop> eventLoops = Collections.synchronizedMap(new WeakHashMap<>());

    private final Map<Object, InetSocketAddress> peers = Collections.synchronizedMap(new WeakHashMap<>());

    public AsyncClient(ClientResources resources) {
        super(resources, _ -> CommandLatencyRecorder.disabled());
        connectionEvents.addListener(new RedisConnectionStateListener() {
            @Override
            public void onRedisConnected(RedisChannelHandler<?, ?> connection, SocketAddress peer) {
                if (peer instanceof InetSocketAddress address) {
                    peers.put(connection, address);
                }
            }
        });
    }

    /** The IP address and port that a connection has reached; null if it has none. */
    public @Nullable InetSocketAddress peerOf(StatefulConnection<?, ?> connection) {
        return peers.get(connection);
    }

    /** Chooses the event loop as Netty would. */
    @Override
    protected <K, V, T extends RedisChannelHandler<K, V>> ConnectionFuture<T> initializeChannelAsync(
            ConnectionBuilder builder) {
        Bootstrap bootstrap = builder.bootstrap();
        EventLoop eventLoop = bootstrap.config().group().next();
        eventLoops.put(builder.connection(), eventLoop);
        return super.initializeChannelAsync(builder.bootstrap(bootstrap.clone(eventLoop)));
    }

    public EventLoop eventLoopOf(StatefulConnection<?, ?> connection) {
        return Objects.requireNonNull(eventLoops.get(connection));
    }

    /** A future that is done when each event loop of this client has run a task, or has ended. */
    public CompletableFuture<Void> pingEventLoops() {
        Set<EventLoop> used;
        synchronized (eventLoops) {
            used = Set.copyOf(eventLoops.values());
        }
        return CompletableFuture.allOf(
                used.stream().map(AsyncClient::runEmptyTask).toArray(CompletableFuture<?>[]::new));
    }

    private static CompletableFuture<Void> runEmptyTask(EventLoop eventLoop) {
        try {
            return CompletableFuture.runAsync(() -> {}, eventLoop);
        } catch (RejectedExecutionException ended) {
            return CompletableFuture.completedFuture(null);
        }
    }

    @Override
    protected <K, V> StatefulRedisConnectionImpl<K, V> newStatefulRedisConnection(
            RedisChannelWriter writer, PushHandler pushHandler, RedisCodec<K, V> codec, Duration timeout) {
        return new Connection<>(writer, pushHandler, codec, timeout);
    }

    private static final class Connection<K, V> extends StatefulRedisConnectionImpl<K, V> {

        Connection(RedisChannelWriter writer, PushHandler pushHandler, RedisCodec<K, V> codec, Duration timeout) {
            super(writer, pushHandler, codec, timeout);
        }

        @Override
        @SuppressWarnings("NullAway") // the constructor calls it, so it must not throw
        protected RedisCommands<K, V> newRedisSyncCommandsImpl() {
            return null;
        }

        @Override
        public RedisCommands<K, V> sync() {
            throw new UnsupportedOperationException("This connection supports only the asynchronous API");
        }
    }
}
