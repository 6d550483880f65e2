package dev.lockstep.spring.database;

import dev.lockstep.readthrough.ValueCodec;
import java.lang.reflect.Method;
import java.util.Map;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ReflectionUtils;

/** The entries that Spring's own cache of the same name has in Redis, and how that one writes keys and values. */
final class PlainEntries extends RedisCache implements ValueCodec<Object> {

    private PlainEntries(String name, RedisCacheWriter writer, RedisCacheConfiguration configuration) {
        super(name, writer, configuration);
    }

    static PlainEntries of(String name, RedisCacheManager caches) {
        return new PlainEntries(name, (RedisCacheWriter) invoke(caches, "getCacheWriter"), configuration(name, caches));
    }

    /** The cache that the application would have without Lockstep's. */
    static Cache asBefore(String name, RedisCacheManager caches) {
        return (Cache) invoke(caches, "createRedisCache", name, configuration(name, caches));
    }

    private static RedisCacheConfiguration configuration(String name, RedisCacheManager caches) {
        Object own = ((Map<?, ?>) invoke(caches, "getInitialCacheConfiguration")).get(name);
        return (RedisCacheConfiguration) (own == null ? invoke(caches, "getDefaultCacheConfiguration") : own);
    }

    /** Calls a protected method of the manager. */
    private static Object invoke(RedisCacheManager caches, String name, Object... arguments) {
        Class<?>[] types =
                arguments.length == 0 ? new Class<?>[0] : new Class<?>[] {String.class, RedisCacheConfiguration.class};
        Method method = ReflectionUtils.findMethod(caches.getClass(), name, types);
        Object answer = null;
        if (method != null) {
            ReflectionUtils.makeAccessible(method);
            answer = ReflectionUtils.invokeMethod(method, caches, arguments);
        }
        if (answer == null) {
            throw new IllegalStateException(
                    "This release of Spring Data Redis has a RedisCacheManager without " + name);
        }
        return answer;
    }

    /** The text by which all processes know a key. */
    String textOf(Object key) {
        return convertKey(key);
    }

    /** What the keys of this cache begin with in Redis, without the colons that follow. */
    String place() {
        RedisCacheConfiguration configuration = getCacheConfiguration();
        String prefix = configuration.usePrefix() ? configuration.getKeyPrefixFor(getName()) : "";
        String place = prefix.replaceFirst(":+$", "");
        return place.isBlank() ? getName() : place;
    }

    @Override
    public byte[] encode(Object value) {
        return serializeCacheValue(value);
    }

    @Override
    public Object decode(byte[] bytes) {
        Object value = deserializeCacheValue(bytes);
        if (value == null) {
            throw new IllegalArgumentException("No value");
        }
        return value;
    }
}
