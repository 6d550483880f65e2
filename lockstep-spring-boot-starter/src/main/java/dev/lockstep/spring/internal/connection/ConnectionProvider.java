package dev.lockstep.spring.internal.connection;

import dev.lockstep.client.NoPrimaryException;
import io.lettuce.core.api.StatefulConnection;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.ByteArrayCodec;
import io.lettuce.core.codec.RedisCodec;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionProvider;
import reactor.core.scheduler.Schedulers;

/**
 * Provides the connections that Spring Data opens itself: for Pub/Sub, and for commands that block in the server.
 *
 * @param blockingConnection serves all those commands, since Lockstep gives each its own socket
 */
public record ConnectionProvider(
        FactoryClient client, RedisCodec<?, ?> codec, StatefulRedisConnection<?, ?> blockingConnection)
        implements LettuceConnectionProvider {

    @Override
    public <T extends StatefulConnection<?, ?>> T getConnection(Class<T> type) {
        return type.cast(open(type));
    }

    @Override
    public <T extends StatefulConnection<?, ?>> CompletionStage<T> getConnectionAsync(Class<T> type) {
        if (!type.equals(StatefulRedisPubSubConnection.class)) {
            return openNowOrLater(type);
        }
        if (FactoryClient.isEventLoop()) {
            // Connecting blocks, and may need this very thread.
            return CompletableFuture.completedFuture(type)
                    .thenComposeAsync(this::openNowOrLater, Schedulers.boundedElastic()::schedule);
        }
        // Wait here for a primary, so that the start continues with the subscription in place, unless Redis is down.
        return client.primaryAwaiter().awaitUnlessDown() ? openNowOrLater(type) : openWhenAvailable(type);
    }

    private <T extends StatefulConnection<?, ?>> CompletionStage<T> openNowOrLater(Class<T> type) {
        try {
            return CompletableFuture.completedFuture(getConnection(type));
        } catch (NoPrimaryException notYetFound) {
            return openWhenAvailable(type);
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private <T extends StatefulConnection<?, ?>> CompletionStage<T> openWhenAvailable(Class<T> type) {
        return client.primaryAwaiter().whenAvailable().thenCompose(_ -> openNowOrLater(type));
    }

    private StatefulConnection<?, ?> open(Class<?> type) {
        if (type == StatefulRedisPubSubConnection.class) {
            if (client.lockstep().topology().version() == 0) { // no topology yet: pubSub() would block startup
                throw new NoPrimaryException(
                        "Cannot open a Pub/Sub connection: no Redis primary has been discovered yet");
            }
            StatefulRedisPubSubConnection<?, ?> pubSub = client.lockstep().pubSub(codec);
            boolean isReactive = !(codec instanceof ByteArrayCodec);
            return isReactive ? CallbackThreads.wrapPubSub(pubSub) : pubSub;
        }
        if (type.isAssignableFrom(StatefulRedisConnection.class)) {
            return blockingConnection;
        }
        throw new UnsupportedOperationException("Lockstep does not support " + type.getSimpleName()
                + "; to address single nodes, use getClusterConnection() or getSentinelConnection()");
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public CompletableFuture<Void> releaseAsync(StatefulConnection<?, ?> connection) {
        return connection == blockingConnection ? CompletableFuture.completedFuture(null) : connection.closeAsync();
    }
}
