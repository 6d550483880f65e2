package dev.lockstep.spring.cache;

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
 * The parts of a cache writer, read by reflection.
 *
 * @param factory the servers that it writes to
 * @param statistics where it counts
 * @param writer an equal writer whose calls wait for the server's reply
 * @param clearing how it empties a cache
 */
record WriterParts(
        RedisConnectionFactory factory,
        CacheStatisticsCollector statistics,
        RedisCacheWriter writer,
        Clearing clearing) {
    /* Since Spring Data 4 the writer does not wait by default, so a failed write goes unnoticed. It has no getters, and the
     * release of Spring Data that this module is compiled against cannot create a waiting one. */

    private static final String ASYNCHRONOUS = "asynchronousWrites";

    /** How a writer empties a cache. */
    enum Clearing {
        /** By KEYS, which holds up the server: a {@link ScanRemoval} takes its place. */
        DEFAULT,
        /** By Spring's SCAN, or under a lock. A sweep removes the same entries, and takes over after an outage. */
        CHOSEN,
        /** By the application's own code, which may spare entries. Nothing takes its place. */
        OWN
    }

    /** @throws IllegalStateException if the writer lacks these parts; the message says why */
    static WriterParts of(RedisCacheWriter writer) {
        if (isCustom(writer)) {
            return ofCustom(writer);
        }
        RedisConnectionFactory factory = part(writer, "connectionFactory", RedisConnectionFactory.class);
        CacheStatisticsCollector statistics = part(writer, "statistics", CacheStatisticsCollector.class);
        if (ReflectionUtils.findField(writer.getClass(), ASYNCHRONOUS) == null) {
            return new WriterParts(factory, statistics, writer, clearing(writer));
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
            RedisCacheWriter waiting = BeanUtils.instantiateClass(
                    constructor,
                    factory,
                    part(writer, "sleepTime", Duration.class),
                    part(writer, "lockTtl", RedisCacheWriter.TtlFunction.class),
                    statistics,
                    part(writer, "batchStrategy", BatchStrategy.class),
                    false);
            return new WriterParts(factory, statistics, waiting, clearing(writer));
        } catch (NoSuchMethodException e) {
            throw unknown("a constructor");
        }
    }

    static boolean isCustom(RedisCacheWriter writer) {
        return !writer.getClass().getName().equals("org.springframework.data.redis.cache.DefaultRedisCacheWriter");
    }

    private static WriterParts ofCustom(RedisCacheWriter writer) {
        String subject = "its writer " + writer.getClass().getName();
        List<RedisConnectionFactory> factories =
                Delegates.find(writer, RedisConnectionFactory.class, RedisCacheWriter.class, RedisAccessor.class);
        if (factories.size() != 1) {
            throw new IllegalStateException(
                    subject + " has " + factories.size() + " connection factories in its fields. Expected one");
        }
        for (Object template : Delegates.find(writer, RedisTemplate.class, RedisCacheWriter.class)) {
            // It would bind the connection of a WriterProbe to the caller's transaction.
            if (Boolean.TRUE.equals(new DirectFieldAccessor(template).getPropertyValue("enableTransactionSupport"))) {
                throw new IllegalStateException(
                        subject + " uses a RedisTemplate with transaction support. Expected one without");
            }
        }
        return new WriterParts(factories.get(0), CacheStatisticsCollector.none(), writer, Clearing.OWN);
    }

    private static Clearing clearing(RedisCacheWriter writer) {
        Class<?> strategy = part(writer, "batchStrategy", BatchStrategy.class).getClass();
        if (strategy.getEnclosingClass() != BatchStrategies.class) {
            return Clearing.OWN;
        }
        boolean locks = part(writer, "sleepTime", Duration.class).compareTo(Duration.ZERO) > 0;
        return strategy == BatchStrategies.keys().getClass() && !locks ? Clearing.DEFAULT : Clearing.CHOSEN;
    }

    private static <T> T part(RedisCacheWriter writer, String name, Class<T> type) {
        Field field = ReflectionUtils.findField(writer.getClass(), name, type);
        if (field == null) {
            throw unknown("the field " + name);
        }
        ReflectionUtils.makeAccessible(field);
        return type.cast(ReflectionUtils.getField(field, writer));
    }

    private static IllegalStateException unknown(String what) {
        return new IllegalStateException("this release of Spring Data Redis lacks " + what + " of its cache writer");
    }
}
