package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.support.reflect.Delegates;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import dev.lockstep.spring.internal.support.reflect.StandardWriter;
import java.time.Duration;
import java.util.List;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.RedisAccessor;
import org.springframework.data.redis.core.RedisTemplate;

/**
 * What Lockstep needs to know of a {@link RedisCacheWriter}, read by reflection. A writer is <em>custom</em> unless it is Spring's own.
 *
 * @param writer a custom writer itself. For Spring's, an equivalent one whose calls wait for the server's reply: since Spring Data 4 they
 *     do not by default, so a failed write would go unnoticed
 */
public record WriterParts(
        RedisConnectionFactory factory,
        CacheStatisticsCollector statistics,
        RedisCacheWriter writer,
        ClearStrategy clearStrategy) {

    public enum ClearStrategy {
        /** By KEYS, which blocks the server. Lockstep uses SCAN and UNLINK instead. */
        KEYS,
        /** By Spring's SCAN, or under a lock. Lockstep uses its own equivalent SCAN only for a clear that an outage has delayed. */
        SCAN_OR_LOCKING,
        /** By the application's own code, which may keep some entries, and is therefore always used. */
        CUSTOM
    }

    /** @throws IllegalStateException if the writer lacks these parts; the message says why */
    public static WriterParts of(RedisCacheWriter writer) {
        if (isCustom(writer)) {
            return ofCustom(writer);
        }
        StandardWriter settings = new StandardWriter(writer);
        return new WriterParts(
                settings.connectionFactory(), settings.statistics(), settings.synchronous(), clearStrategy(settings));
    }

    /** Whether a replica could answer a read while an earlier write of this writer still waits for the primary. */
    public static boolean replicaReadsOvertakeWrites(RedisCacheWriter writer) {
        StandardWriter settings = new StandardWriter(writer);
        return !isCustom(writer)
                && settings.writesAsynchronously()
                && settings.connectionFactory() instanceof LockstepConnectionFactory factory
                && factory.readsFromReplicas();
    }

    public static boolean isCustom(RedisCacheWriter writer) {
        return !StandardWriter.isInstance(writer);
    }

    private static WriterParts ofCustom(RedisCacheWriter writer) {
        String subject = "its RedisCacheWriter " + writer.getClass().getName();
        // Search the writer's fields for connection factories, following nested writers and templates.
        List<RedisConnectionFactory> factories =
                Delegates.find(writer, RedisConnectionFactory.class, RedisCacheWriter.class, RedisAccessor.class);
        if (factories.size() != 1) {
            throw new IllegalStateException(
                    subject + " has " + factories.size() + " connection factories in its fields. Lockstep supports"
                            + " only writers that hold exactly one RedisConnectionFactory");
        }
        for (Object template : Delegates.find(writer, RedisTemplate.class, RedisCacheWriter.class)) {
            // Lockstep inspects a custom writer by running it on a stub connection. Such a template would bind the
            // stub to the caller's transaction.
            if (Boolean.TRUE.equals(PrivateField.TEMPLATE_TRANSACTION_SUPPORT.get(template))) {
                throw new IllegalStateException(
                        subject + " uses a RedisTemplate with transaction support enabled, which Lockstep does not"
                                + " support");
            }
        }
        return new WriterParts(factories.get(0), CacheStatisticsCollector.none(), writer, ClearStrategy.CUSTOM);
    }

    private static ClearStrategy clearStrategy(StandardWriter writer) {
        Class<?> strategy = writer.batchStrategy().getClass();
        if (strategy.getEnclosingClass() != BatchStrategies.class) {
            return ClearStrategy.CUSTOM;
        }
        boolean locks = writer.sleepTime().compareTo(Duration.ZERO) > 0;
        return strategy == BatchStrategies.keys().getClass() && !locks
                ? ClearStrategy.KEYS
                : ClearStrategy.SCAN_OR_LOCKING;
    }
}
