package dev.lockstep.client.internal.lettuce;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.internal.connect.LentClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisChannelWriter;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.pubsub.PubSubEndpoint;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnectionImpl;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.Delay;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import reactor.core.publisher.Mono;

/**
 * Opens Pub/Sub connections that reconnect automatically. Each is a {@link FollowingPubSub}: a Lettuce connection that
 * also restores its shard channel subscriptions when it reconnects to a slot's new primary. Thread-safe.
 */
public final class PubSubClient implements AutoCloseable {

    /** Lettuce's default delay grows to 30 s, during which messages would be lost although the servers are back. */
    private static final Delay RECONNECT_DELAY =
            Delay.exponential(Duration.ZERO, Duration.ofMillis(500), 2, TimeUnit.MILLISECONDS);

    private final ClientResources resources;
    private final Client client;

    public PubSubClient(ClientResources resources, ClientOptions options) {
        this.resources = resources;
        client = new Client(resources);
        client.setOptions(options);
    }

    public void applyTimeouts(Deployment deployment) {
        client.applyTimeouts(deployment);
    }

    /** Sets the options of all later connections. */
    public void setOptions(ClientOptions options) {
        client.setOptions(options);
    }

    /**
     * Delays each connect and reconnect until the function's future for that URI completes. This lets the caller suspend reconnects while a
     * shard has no primary. The future must not fail.
     */
    public void dialAfter(Function<RedisURI, CompletableFuture<?>> readyToConnect) {
        client.readyToConnect = readyToConnect;
    }

    /** Connects, and blocks until that has succeeded or failed. Lettuce reads the URI again at each reconnect. */
    public <K, V> FollowingPubSub<K, V> connect(RedisCodec<K, V> codec, RedisURI uri) {
        return withTracing((FollowingPubSub<K, V>) client.connectPubSub(codec, uri), uri);
    }

    /** As {@link #connect}, without waiting. */
    public <K, V> CompletableFuture<FollowingPubSub<K, V>> connectAsync(RedisCodec<K, V> codec, RedisURI uri) {
        return client.connectPubSubAsync(codec, uri)
                .toCompletableFuture()
                .thenApply(connection -> withTracing((FollowingPubSub<K, V>) connection, uri));
    }

    private <K, V> FollowingPubSub<K, V> withTracing(FollowingPubSub<K, V> connection, RedisURI uri) {
        connection.trace(() -> Spans.of(resources, InetSocketAddress.createUnresolved(uri.getHost(), uri.getPort())));
        return connection;
    }

    @Override
    public void close() {
        client.shutdown(0, 1, TimeUnit.SECONDS);
    }

    /** The underlying Lettuce client. Its superclass is a {@code RedisClient} that borrows the caller's {@link ClientResources}. */
    private static final class Client extends LentClient {

        private volatile Function<RedisURI, CompletableFuture<?>> readyToConnect =
                _ -> CompletableFuture.completedFuture(null);

        Client(ClientResources resources) {
            super(resources, ApplicationLatencyRecorder::new, RECONNECT_DELAY);
        }

        @Override
        @SuppressWarnings("deprecation") // the only hook in all supported Lettuce releases that can delay a reconnect
        protected Mono<SocketAddress> getSocketAddress(RedisURI uri) {
            return Mono.defer(() -> Mono.fromFuture(readyToConnect.apply(uri))).then(super.getSocketAddress(uri));
        }

        @Override
        protected <K, V> StatefulRedisPubSubConnectionImpl<K, V> newStatefulRedisPubSubConnection(
                PubSubEndpoint<K, V> endpoint, RedisChannelWriter writer, RedisCodec<K, V> codec, Duration timeout) {
            return new FollowingPubSub<>(endpoint, writer, codec, timeout);
        }
    }
}
