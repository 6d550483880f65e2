package dev.lockstep.client.lettuce;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.LentClient;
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

/** Opens Pub/Sub connections, which reconnect by themselves. Thread-safe. */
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

    /** See {@link LentClient#allowSlowHandshakes}. */
    public void allowSlowHandshakes(Deployment deployment) {
        client.allowSlowHandshakes(deployment);
    }

    /** Sets the options of all later connections. */
    public void setOptions(ClientOptions options) {
        client.setOptions(options);
    }

    /** Makes each attempt to connect to a URI wait for a future, which must not fail. */
    public void dialAfter(Function<RedisURI, CompletableFuture<?>> gate) {
        client.gate = gate;
    }

    /** Connects, and blocks until that has succeeded or failed. Lettuce reads the URI again at each reconnect. */
    public <K, V> FollowingPubSub<K, V> connect(RedisCodec<K, V> codec, RedisURI uri) {
        return traced((FollowingPubSub<K, V>) client.connectPubSub(codec, uri), uri);
    }

    /** As {@link #connect}, without waiting. */
    public <K, V> CompletableFuture<FollowingPubSub<K, V>> connectAsync(RedisCodec<K, V> codec, RedisURI uri) {
        return client.connectPubSubAsync(codec, uri)
                .toCompletableFuture()
                .thenApply(connection -> traced((FollowingPubSub<K, V>) connection, uri));
    }

    private <K, V> FollowingPubSub<K, V> traced(FollowingPubSub<K, V> connection, RedisURI uri) {
        connection.trace(() -> Spans.of(resources, InetSocketAddress.createUnresolved(uri.getHost(), uri.getPort())));
        return connection;
    }

    @Override
    public void close() {
        client.shutdown(0, 1, TimeUnit.SECONDS);
    }

    private static final class Client extends LentClient {

        private volatile Function<RedisURI, CompletableFuture<?>> gate = uri -> CompletableFuture.completedFuture(null);

        Client(ClientResources resources) {
            super(resources, ApplicationLatencyRecorder::new, RECONNECT_DELAY);
        }

        @Override
        @SuppressWarnings(
                "deprecation") // every supported release calls it, and has no other place where a reconnect can wait
        protected Mono<SocketAddress> getSocketAddress(RedisURI uri) {
            return Mono.defer(() -> Mono.fromFuture(gate.apply(uri))).then(super.getSocketAddress(uri));
        }

        @Override
        protected <K, V> StatefulRedisPubSubConnectionImpl<K, V> newStatefulRedisPubSubConnection(
                PubSubEndpoint<K, V> endpoint, RedisChannelWriter writer, RedisCodec<K, V> codec, Duration timeout) {
            return new FollowingPubSub<>(endpoint, writer, codec, timeout);
        }
    }
}
