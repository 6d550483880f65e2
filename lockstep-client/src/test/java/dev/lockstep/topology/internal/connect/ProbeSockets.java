package dev.lockstep.topology.internal.connect;

import dev.lockstep.client.internal.runtime.Connection;
import dev.lockstep.client.internal.runtime.Scheduler;
import dev.lockstep.topology.NodeAddress;
import io.lettuce.core.ConnectionFuture;
import io.lettuce.core.ConnectionState;
import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.RedisConnectionStateListener;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.protocol.RedisCommand;
import io.lettuce.core.resource.ClientResources;
import io.netty.channel.EventLoop;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/** Gives the real probes simulated sockets, which look like Lettuce's connections. */
public final class ProbeSockets extends AsyncClient {

    public static final ClientResources RESOURCES = ClientResources.create();

    /** One for all simulations, since making a client takes longer than a history. */
    public static final ProbeSockets CLIENT = new ProbeSockets();

    private static final ThreadLocal<Network> NETWORK = new ThreadLocal<>();

    private static final RedisChannelWriter NO_WRITER = fake(
            RedisChannelWriter.class,
            (self, method, arguments) -> method.getName().equals("getClientResources") ? RESOURCES : null);

    public record Network(Scheduler scheduler, Function<NodeAddress, CompletionStage<Connection>> connect) {}

    private ProbeSockets() {
        super(RESOURCES);
    }

    /** Chooses the network of the watcher whose turn this thread takes. */
    public static void use(Network network) {
        NETWORK.set(network);
    }

    private static <T> T fake(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    @Override
    public <K, V> ConnectionFuture<StatefulRedisConnection<K, V>> connectAsync(RedisCodec<K, V> codec, RedisURI uri) {
        return ConnectionFuture.from(
                InetSocketAddress.createUnresolved(uri.getHost(), uri.getPort()),
                NETWORK.get()
                        .connect
                        .apply(new NodeAddress(uri.getHost(), uri.getPort()))
                        .<StatefulRedisConnection<K, V>>thenApply(socket -> new Probing<>(socket, codec))
                        .toCompletableFuture());
    }

    /** A probe uses the event loop only to schedule. */
    @Override
    public EventLoop eventLoopOf(StatefulConnection<?, ?> connection) {
        Scheduler scheduler = NETWORK.get().scheduler;
        return fake(EventLoop.class, (self, method, arguments) -> {
            scheduler.schedule(((TimeUnit) arguments[2]).toNanos((Long) arguments[1]), (Runnable) arguments[0]);
            return null;
        });
    }

    private static final class Probing<K, V> extends StatefulRedisConnectionImpl<K, V> {

        private static final ConnectionState RESP3 = new ConnectionState() {
            @Override
            public ProtocolVersion getNegotiatedProtocolVersion() {
                return ProtocolVersion.RESP3;
            }
        };

        private final Connection socket;
        private boolean lost;

        Probing(Connection socket, RedisCodec<K, V> codec) {
            super(NO_WRITER, null, codec, Duration.ZERO);
            this.socket = socket;
        }

        @Override
        protected RedisCommands<K, V> newRedisSyncCommandsImpl() {
            return null;
        }

        @Override
        public ConnectionState getConnectionState() {
            return RESP3;
        }

        @Override
        public <T> RedisCommand<K, V, T> dispatch(RedisCommand<K, V, T> command) {
            socket.write(command);
            return command;
        }

        @Override
        public void addListener(RedisConnectionStateListener listener) {
            socket.onLoss(() -> {
                lost = true;
                listener.onRedisDisconnected(this);
            });
        }

        @Override
        public boolean isOpen() {
            return !lost;
        }

        @Override
        public CompletableFuture<Void> closeAsync() {
            socket.drop();
            return CompletableFuture.completedFuture(null);
        }
    }
}
