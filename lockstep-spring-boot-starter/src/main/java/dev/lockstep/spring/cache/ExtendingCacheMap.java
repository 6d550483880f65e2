package dev.lockstep.spring.cache;

import java.lang.reflect.Field;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.cache.support.AbstractCacheManager;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.util.ReflectionUtils;

/**
 * Replaces the map in which an application's own manager keeps its caches, and extends each cache when it is first looked up.
 *
 * <p>A proxy around the manager would miss calls from within it, and could not extend a final class. This way the manager keeps its
 * identity, and its overrides of {@code getCache}, {@code createRedisCache} and {@code decorateCache} run around the extended caches.
 */
@SuppressWarnings("serial")
final class ExtendingCacheMap extends ConcurrentHashMap<String, Cache> {

    private final CacheManagerParts parts;
    private final CacheExtender extender;
    private final Map<String, Cache> resolved = new ConcurrentHashMap<>();

    /** The manager's overrides may look caches up. Guarded by this. */
    private boolean resolving;

    private ExtendingCacheMap(CacheManagerParts parts, CacheExtender extender) {
        this.parts = parts;
        this.extender = extender;
    }

    @SuppressWarnings("unchecked")
    static void install(CacheManagerParts parts, CacheExtender extender) {
        Field field = ReflectionUtils.findField(AbstractCacheManager.class, "cacheMap");
        if (field == null) {
            throw new IllegalStateException("this release of Spring has no AbstractCacheManager.cacheMap");
        }
        ReflectionUtils.makeAccessible(field);
        ExtendingCacheMap caches = new ExtendingCacheMap(parts, extender);
        caches.putAll((Map<String, Cache>) Objects.requireNonNull(ReflectionUtils.getField(field, parts.manager())));
        ReflectionUtils.setField(field, parts.manager(), caches);
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public @Nullable Cache get(Object name) {
        Cache stored = super.get(name);
        // Spring looks again, with this map locked, before it adds a missing cache and returns that one.
        boolean isSettled = stored == null ? !Thread.holdsLock(this) : stored == resolved.get(name);
        return isSettled ? stored : resolve((String) name);
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized @Nullable Cache resolve(String name) {
        Cache stored = super.get(name);
        if (resolving || (stored != null && stored == resolved.get(name))) {
            return stored;
        }
        resolving = true;
        try {
            Cache cache = stored == null ? create(name) : extend(stored, () -> undecorated(name));
            if (cache != null) {
                resolved.put(name, cache);
                put(name, cache);
            }
            return cache;
        } finally {
            resolving = false;
        }
    }

    private @Nullable Cache create(String name) {
        Cache missing = parts.missingCache(name);
        if (missing == null) {
            return null;
        }
        Cache cache = extend(parts.decorate(missing), () -> missing);
        parts.addCacheName(name);
        return cache;
    }

    private @Nullable Cache undecorated(String name) {
        return parts.loadCaches().stream()
                .filter(cache -> cache.getName().equals(name))
                .findFirst()
                .orElseGet(() -> parts.missingCache(name));
    }

    private Cache extend(Cache decorated, Supplier<@Nullable Cache> undecorated) {
        boolean isDeferred = decorated.getClass() == TransactionAwareCacheDecorator.class;
        Cache target = isDeferred ? ((TransactionAwareCacheDecorator) decorated).getTargetCache() : decorated;
        if (target instanceof RedisCache cache) {
            RedisCache extended = extender.extend(cache, isDeferred);
            return isDeferred && !(extended instanceof RedisCacheAdapter)
                    ? new TransactionAwareCacheDecorator(extended)
                    : extended;
        }
        return undecorated.get() instanceof RedisCache cache ? redecorate(cache, decorated) : decorated;
    }

    /** Puts the application's own decorator around the extended cache. A database cache must get evictions before the commit. */
    private Cache redecorate(RedisCache cache, Cache decorated) {
        boolean isTransactionAware = parts.manager().isTransactionAware();
        RedisCache extended = extender.extend(cache, isTransactionAware);
        if (extended.equals(cache)) {
            return decorated;
        }
        parts.manager().setTransactionAware(isTransactionAware && !(extended instanceof RedisCacheAdapter));
        try {
            return parts.decorate(extended);
        } finally {
            parts.manager().setTransactionAware(isTransactionAware);
        }
    }
}
