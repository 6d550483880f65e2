package dev.lockstep.spring.cache;

import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.Delegates;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.List;
import org.springframework.beans.BeanUtils;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.RedisAccessor;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.util.ReflectionUtils;

/**
 * The internals of a {@link RedisCacheWriter}, read by reflection.
 *
 * @param writer an equivalent writer whose calls wait for the server's reply
 */
record WriterParts(
        RedisConnectionFactory factory,
        CacheStatisticsCollector statistics,
        RedisCacheWriter writer,
        ClearStrategy clearStrategy) {
    /* Since Spring Data 4, the writer is asynchronous by default, so a failed write goes unnoticed. A synchronous copy is built by
     * reflection, because the writer has no getters, and this module is compiled against an older Spring Data. */

    private static final String ASYNC_WRITES_FIELD = "asynchronousWrites";

    /** How a writer empties a cache. */
    enum ClearStrategy {
        /** By KEYS, which blocks the server. Lockstep uses SCAN and UNLINK instead. */
        KEYS,
        /** By Spring's SCAN, or under a lock. Lockstep uses its own equivalent SCAN only for a clear that an outage has delayed. */
        SCAN_OR_LOCKING,
        /** By the application's own code, which may keep some entries, and is therefore always used. */
        CUSTOM
    }

    /** @throws IllegalStateException if the writer lacks these parts; the message says why */
    static WriterParts of(RedisCacheWriter writer) {
        if (isCustom(writer)) {
            return ofCustom(writer);
        }
        RedisConnectionFactory factory = readField(writer, "connectionFactory", RedisConnectionFactory.class);
        CacheStatisticsCollector statistics = readField(writer, "statistics", CacheStatisticsCollector.class);
        if (ReflectionUtils.findField(writer.getClass(), ASYNC_WRITES_FIELD) == null) {
            return new WriterParts(factory, statistics, writer, clearStrategy(writer));
        }
        try {
            Constructor<? extends RedisCacheWriter> constructor = writer.getClass()
                    .getDeclaredConstructor(
                            RedisConnectionFactory.class,
                            Duration.class,
                            RedisCacheWriter.TtlFunction.class,
                            CacheStatisticsCollector.class,
                            BatchStrategy.class,
                            boolean.class);
            // The last argument turns asynchronous writes off.
            RedisCacheWriter synchronousWriter = BeanUtils.instantiateClass(
                    constructor,
                    factory,
                    readField(writer, "sleepTime", Duration.class),
                    readField(writer, "lockTtl", RedisCacheWriter.TtlFunction.class),
                    statistics,
                    readField(writer, "batchStrategy", BatchStrategy.class),
                    false);
            return new WriterParts(factory, statistics, synchronousWriter, clearStrategy(writer));
        } catch (NoSuchMethodException e) {
            throw unsupportedRelease("a constructor");
        }
    }

    /** Whether a replica could answer a read while an earlier write of this writer still waits for the primary. */
    static boolean replicaReadsOvertakeWrites(RedisCacheWriter writer) {
        DirectFieldAccessor fields = new DirectFieldAccessor(writer);
        return !isCustom(writer)
                && fields.isReadableProperty(ASYNC_WRITES_FIELD)
                && Boolean.TRUE.equals(fields.getPropertyValue(ASYNC_WRITES_FIELD))
                && readField(writer, "connectionFactory", RedisConnectionFactory.class)
                        instanceof LockstepConnectionFactory factory
                && factory.readsFromReplicas();
    }

    static boolean isCustom(RedisCacheWriter writer) {
        return !writer.getClass().getName().equals("org.springframework.data.redis.cache.DefaultRedisCacheWriter");
    }

    private static WriterParts ofCustom(RedisCacheWriter writer) {
        String subject = "its writer " + writer.getClass().getName();
        // Search the writer's fields for connection factories, following nested writers and templates.
        List<RedisConnectionFactory> factories =
                Delegates.find(writer, RedisConnectionFactory.class, RedisCacheWriter.class, RedisAccessor.class);
        if (factories.size() != 1) {
            throw new IllegalStateException(
                    subject + " has " + factories.size() + " connection factories in its fields. Expected one");
        }
        for (Object template : Delegates.find(writer, RedisTemplate.class, RedisCacheWriter.class)) {
            // Lockstep inspects a custom writer by running it on a stub connection. Such a template would bind the
            // stub to the caller's transaction.
            if (Boolean.TRUE.equals(new DirectFieldAccessor(template).getPropertyValue("enableTransactionSupport"))) {
                throw new IllegalStateException(
                        subject + " uses a RedisTemplate with transaction support. Expected one without");
            }
        }
        return new WriterParts(factories.get(0), CacheStatisticsCollector.none(), writer, ClearStrategy.CUSTOM);
    }

    private static ClearStrategy clearStrategy(RedisCacheWriter writer) {
        Class<?> strategy =
                readField(writer, "batchStrategy", BatchStrategy.class).getClass();
        if (strategy.getEnclosingClass() != BatchStrategies.class) {
            return ClearStrategy.CUSTOM;
        }
        boolean locks = readField(writer, "sleepTime", Duration.class).compareTo(Duration.ZERO) > 0;
        return strategy == BatchStrategies.keys().getClass() && !locks
                ? ClearStrategy.KEYS
                : ClearStrategy.SCAN_OR_LOCKING;
    }

    private static <T> T readField(RedisCacheWriter writer, String name, Class<T> type) {
        Field field = ReflectionUtils.findField(writer.getClass(), name, type);
        if (field == null) {
            throw unsupportedRelease("the field " + name);
        }
        ReflectionUtils.makeAccessible(field);
        return type.cast(ReflectionUtils.getField(field, writer));
    }

    private static IllegalStateException unsupportedRelease(String missingMember) {
        return new IllegalStateException(
                "this release of Spring Data Redis lacks " + missingMember + " of its cache writer");
    }
}
