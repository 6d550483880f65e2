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
 * Creates the commands that change cache entries, so that no old value stays. If a failover loses one, the client deletes its key. If the
 * connection breaks before the reply, an eviction follows. A put is not repeated, since another client may have evicted its value by then.
 *
 * <p>A {@code key} is the entry's key in Redis; null if only the cache writer knows it.
 */
public record EntryWrites(LockstepConnectionFactory factory) {

    /** @param eviction made by this class */
    CacheCommand<Void> put(byte @Nullable [] key, CacheCommand<Void> put, CacheCommand<?> eviction) {
        return ifUnanswered(
                repaired(key, put), timeout -> eviction.send(timeout).thenApply(existed -> null));
    }

    /** A repetition may miscount the deleted entries, which a cache can accept. */
    <T> CacheCommand<T> eviction(byte @Nullable [] key, CacheCommand<T> eviction) {
        CacheCommand<T> once = repaired(key, eviction);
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

    private static <T> CacheCommand<T> repaired(byte @Nullable [] key, CacheCommand<T> command) {
        return timeout -> CacheWrite.of(key).call(() -> command.send(timeout));
    }

    /** Sends nothing more after a timeout, since the caller has waited long enough. */
    private <T> CacheCommand<T> ifUnanswered(CacheCommand<T> first, CacheCommand<T> next) {
        return timeout -> {
            long startNanos = System.nanoTime();
            return first.send(timeout).exceptionallyCompose(failure -> {
                Duration limit = timeout == null ? factory.lockstep().primary().timeout() : timeout;
                boolean timedOut = System.nanoTime() - startNanos > limit.toNanos() / 10 * 9; // timers are coarse
                return timedOut || Causes.find(failure, OutcomeUnknownException.class) == null
                        ? CompletableFuture.failedFuture(failure)
                        : next.send(timeout);
            });
        };
    }
}
