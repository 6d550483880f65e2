package dev.lockstep.spring.internal.support.reflect;

import java.lang.reflect.Method;
import java.util.Collection;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheManager;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ReflectionUtils;

/** Calls the methods of a {@link RedisCacheManager} that are not public. A subclass's overrides run. */
public record CacheManagerAccessor(RedisCacheManager manager) {

    public RedisCacheWriter writer() {
        return (RedisCacheWriter) Objects.requireNonNull(invoke("getCacheWriter"));
    }

    public RedisCacheConfiguration defaults() {
        return (RedisCacheConfiguration) Objects.requireNonNull(invoke("getDefaultCacheConfiguration"));
    }

    @SuppressWarnings("unchecked")
    public Map<String, RedisCacheConfiguration> configurations() {
        return (Map<String, RedisCacheConfiguration>) Objects.requireNonNull(invoke("getInitialCacheConfiguration"));
    }

    public RedisCache createCache(String name) {
        return (RedisCache) Objects.requireNonNull(
                invoke("createRedisCache", name, configurations().getOrDefault(name, defaults())));
    }

    @SuppressWarnings("unchecked")
    public Collection<Cache> loadCaches() {
        return (Collection<Cache>) Objects.requireNonNull(invoke("loadCaches"));
    }

    public @Nullable Cache missingCache(String name) {
        return (Cache) invoke("getMissingCache", name);
    }

    public Cache decorate(Cache cache) {
        return (Cache) Objects.requireNonNull(invoke("decorateCache", cache));
    }

    public void addCacheName(String name) {
        invoke("updateCacheNames", name);
    }

    private @Nullable Object invoke(String name, Object... arguments) {
        Method method = ReflectionUtils.findMethod(RedisCacheManager.class, name, (Class<?>[]) null);
        if (method == null) {
            throw new IllegalStateException(
                    "this version of Spring Data Redis is not supported (missing method RedisCacheManager." + name
                            + "()). Upgrade Lockstep, or downgrade Spring Data Redis");
        }
        ReflectionUtils.makeAccessible(method);
        return ReflectionUtils.invokeMethod(method, manager, arguments);
    }
}
