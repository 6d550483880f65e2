package dev.lockstep.client.internal.lettuce;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.connect.LentClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StatefulRedisConnectionImpl;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.protocol.DefaultEndpoint;
import io.lettuce.core.resource.ClientResources;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;

/** Opens connections to single nodes. They never reconnect. Thread-safe; its owner closes it after the last connection. */
public final class NodeClient implements AutoCloseable {

    private final Client client;

    /** @param options must neither reconnect nor buffer: see {@code Deployment.clientOptions()} */
    public NodeClient(ClientResources resources, ClientOptions options) {
        if (options.isAutoReconnect()) {
            throw new IllegalArgumentException(
                    "A node connection must not reconnect automatically: Lettuce would replay unanswered"
                            + " commands; set autoReconnect(false)");
        }
        client = new Client(resources);
        client.setOptions(options);
    }

    public void applyTimeouts(Deployment deployment) {
        client.applyTimeouts(deployment);
    }

    /** Sets the options of all later connections. They must not enable reconnecting or buffering. */
    public void setOptions(ClientOptions options) {
        client.setOptions(options);
    }

    /** Connects and authenticates. Fails with Lettuce's exception if that is not possible within the URI's timeout. */
    public CompletionStage<NodeConnection> connect(RedisURI uri) {
        return NameResolver.connectToAnyAddress(
                new NodeAddress(uri.getHost(), uri.getPort()),
                () -> client.connectAsync(ByteArrayCodec.INSTANCE, uri).thenApply(NodeConnection.class::cast),
                failure -> ErrorReplies.of(failure) == null);
    }

    /** Closes the remaining connections without waiting for replies. */
    public CompletableFuture<Void> closeAsync() {
        return client.shutdownAsync(0, 1, TimeUnit.SECONDS);
    }

    @Override
    public void close() {
        closeAsync().join();
    }

    /**
     * A Lettuce client that creates {@link NodeConnection}s. Its superclass is a {@code RedisClient} on borrowed resources, with tracing
     * disabled: Lockstep traces whole calls instead of single writes.
     */
    private static final class Client extends LentClient {

        Client(ClientResources resources) {
            super(resources, ApplicationLatencyRecorder::new);
        }

        @Override
        @SuppressWarnings("unchecked") // connect() above is the only caller, with bytes for keys and values
        protected <K, V> StatefulRedisConnectionImpl<K, V> newStatefulRedisConnection(
                io.lettuce.core.RedisChannelWriter writer,
                io.lettuce.core.protocol.PushHandler pushHandler,
                io.lettuce.core.codec.RedisCodec<K, V> codec,
                java.time.Duration timeout) {
            return (StatefulRedisConnectionImpl<K, V>) new NodeConnection((DefaultEndpoint) pushHandler, timeout);
        }
    }
}
