package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.connection.CacheWrite;
import dev.lockstep.topology.internal.Causes;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.connection.ReactiveRedisConnection;
import org.springframework.data.redis.connection.ReactiveRedisConnectionFactory;
import org.springframework.data.redis.connection.RedisConnection;
import reactor.core.publisher.Mono;

/**
 * Wraps the commands that change cache entries, so that a fault of Redis leaves no old value behind. If a failover loses a command that was
 * acknowledged, the client deletes its key ({@link CacheWrite}). If the connection breaks before the reply, the key is evicted.
 *
 * <p>A {@code key} is the entry's key in Redis; null if only the cache writer knows it.
 */
public record EntryWrites(LockstepConnectionFactory factory) {

    /** An unanswered put is followed by the eviction. It is not repeated, since another client may have evicted its value by then. */
    CacheCommand<Void> put(byte @Nullable [] key, CacheCommand<Void> put, CacheCommand<?> eviction) {
        return ifUnanswered(
                deletingIfLost(key, put), timeout -> eviction.send(timeout).thenApply(existed -> null));
    }

    /** An unanswered eviction is repeated once. That may miscount the deleted entries, which a cache can accept. */
    <T> CacheCommand<T> eviction(byte @Nullable [] key, CacheCommand<T> eviction) {
        CacheCommand<T> once = deletingIfLost(key, eviction);
        return ifUnanswered(once, once);
    }

    /** Deletes a key without the cache writer. The result says whether it existed. */
    CacheCommand<Boolean> deletion(byte[] key, boolean blocking) {
        return eviction(
                key, blocking ? CacheCommand.blocking(() -> delete(key)) : CacheCommand.async(() -> deleteAsync(key)));
    }

    private boolean delete(byte[] key) {
        try (RedisConnection connection = factory.getConnection()) {
            Long removed = connection.keyCommands().del(key);
            return removed != null && removed > 0;
        }
    }

    private CompletableFuture<@Nullable Boolean> deleteAsync(byte[] key) {
        ReactiveRedisConnectionFactory reactive = factory;
        return Mono.usingWhen(
                        Mono.fromSupplier(reactive::getReactiveConnection),
                        connection -> connection.keyCommands().del(ByteBuffer.wrap(key)),
                        ReactiveRedisConnection::closeLater)
                .map(count -> count > 0)
                .toFuture();
    }

    private static <T> CacheCommand<T> deletingIfLost(byte @Nullable [] key, CacheCommand<T> command) {
        return timeout -> CacheWrite.of(key).call(() -> command.send(timeout));
    }

    /** Sends {@code next} if the outcome of {@code first} is unknown, except after a timeout: then the caller has waited long enough. */
    private <T> CacheCommand<T> ifUnanswered(CacheCommand<T> first, CacheCommand<T> next) {
        return timeout -> {
            long startNanos = System.nanoTime();
            return first.send(timeout).exceptionallyCompose(failure -> {
                Duration limit = timeout == null ? factory.lockstep().primary().timeout() : timeout;
                // Timers are coarse, so a failure after nine tenths of the limit counts as a timeout.
                boolean timedOut = System.nanoTime() - startNanos > limit.toNanos() / 10 * 9;
                return timedOut || Causes.find(failure, OutcomeUnknownException.class) == null
                        ? CompletableFuture.failedFuture(failure)
                        : next.send(timeout);
            });
        };
    }
}
