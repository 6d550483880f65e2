package dev.lockstep.spring.internal.support.reflect;

import java.lang.reflect.Field;
import java.time.Duration;
import org.springframework.beans.BeanUtils;
import org.springframework.data.redis.cache.BatchStrategy;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.util.ReflectionUtils;

/** Reads the settings of Spring Data's own cache writer. Each method throws {@link IllegalStateException} if a member is missing. */
public record StandardWriter(RedisCacheWriter writer) {

    /** Since Spring Data Redis 4. */
    private static final String ASYNC_WRITES_FIELD = "asynchronousWrites";

    public static boolean isInstance(RedisCacheWriter writer) {
        return writer.getClass().getName().equals("org.springframework.data.redis.cache.DefaultRedisCacheWriter");
    }

    public RedisConnectionFactory connectionFactory() {
        return read("connectionFactory", RedisConnectionFactory.class);
    }

    public CacheStatisticsCollector statistics() {
        return read("statistics", CacheStatisticsCollector.class);
    }

    public BatchStrategy batchStrategy() {
        return read("batchStrategy", BatchStrategy.class);
    }

    /** Zero unless the writer locks. */
    public Duration sleepTime() {
        return read("sleepTime", Duration.class);
    }

    public boolean writesAsynchronously() {
        return supportsAsynchronousWrites() && read(ASYNC_WRITES_FIELD, Boolean.class);
    }

    /** An equivalent writer whose calls wait for the server. */
    public RedisCacheWriter synchronous() {
        if (!supportsAsynchronousWrites()) {
            return writer;
        }
        try {
            return BeanUtils.instantiateClass(
                    writer.getClass()
                            .getDeclaredConstructor(
                                    RedisConnectionFactory.class,
                                    Duration.class,
                                    RedisCacheWriter.TtlFunction.class,
                                    CacheStatisticsCollector.class,
                                    BatchStrategy.class,
                                    boolean.class),
                    connectionFactory(),
                    sleepTime(),
                    read("lockTtl", RedisCacheWriter.TtlFunction.class),
                    statistics(),
                    batchStrategy(),
                    /* asynchronousWrites */ false);
        } catch (NoSuchMethodException e) {
            throw missing("the expected constructor");
        }
    }

    private boolean supportsAsynchronousWrites() {
        return ReflectionUtils.findField(writer.getClass(), ASYNC_WRITES_FIELD) != null;
    }

    private <T> T read(String name, Class<T> type) {
        Field field = ReflectionUtils.findField(writer.getClass(), name);
        if (field != null && field.trySetAccessible()) {
            Object value = ReflectionUtils.getField(field, writer);
            if (type.isInstance(value)) {
                return type.cast(value);
            }
        }
        throw missing("the field " + name);
    }

    private static IllegalStateException missing(String member) {
        return new IllegalStateException("this version of Spring Data Redis is not supported (its cache writer"
                + " lacks " + member + "). Upgrade Lockstep, or downgrade Spring Data Redis");
    }
}
