package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.support.reflect.CacheManagerAccessor;
import dev.lockstep.spring.internal.support.reflect.PrivateField;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.data.redis.cache.RedisCache;

/**
 * Replaces the internal cache map of an application's own cache manager, and extends each cache on its first lookup.
 *
 * <p>A proxy around the manager would miss calls from within it, and could not subclass a final class. This way the manager keeps its
 * identity, and its overrides of {@code getCache}, {@code createRedisCache} and {@code decorateCache} run around the extended caches.
 */
@SuppressWarnings("serial")
final class ExtendingCacheMap extends ConcurrentHashMap<String, Cache> {

    private final CacheManagerAccessor accessor;
    private final CacheExtender extender;
    /** The caches that have already been through extension. */
    private final Map<String, Cache> resolved = new ConcurrentHashMap<>();

    /** The names being resolved, to stop recursion when the manager's overrides look up caches. Guarded by this. */
    private final Set<String> resolving = new HashSet<>();

    /** Hands a cache from prepare() to create(). The cache is built before the map is locked, since the manager's overrides may block. */
    @SuppressWarnings("ThreadLocalUsage") // one for each manager
    private final ThreadLocal<@Nullable PreparedCache> missing = new ThreadLocal<>();

    /** @param cache null while it is being created */
    private record PreparedCache(String name, @Nullable Cache cache) {}

    private ExtendingCacheMap(CacheExtender extender) {
        this.accessor = extender.accessor;
        this.extender = extender;
    }

    @SuppressWarnings("unchecked")
    static void install(CacheExtender extender) {
        Object manager = extender.accessor.manager();
        ExtendingCacheMap caches = new ExtendingCacheMap(extender);
        caches.putAll((Map<String, Cache>) Objects.requireNonNull(PrivateField.CACHE_MAP.get(manager)));
        PrivateField.CACHE_MAP.set(manager, caches);
    }

    @Override
    @SuppressWarnings("ReferenceEquality")
    public @Nullable Cache get(Object name) {
        Cache stored = super.get(name);
        if (stored == null && !Thread.holdsLock(this)) {
            // After a miss, Spring locks this map and calls get() again. That call extends the prepared cache.
            prepare((String) name);
            return null;
        }
        return stored != null && stored == resolved.get(name) ? stored : resolve((String) name);
    }

    private void prepare(String name) {
        PreparedCache outer = missing.get();
        // A lookup from within the creation of another cache must not replace what that creation is preparing.
        if (outer != null && outer.cache() == null) {
            return;
        }
        missing.set(new PreparedCache(name, null));
        Cache cache = null;
        try {
            cache = accessor.missingCache(name);
        } catch (RuntimeException e) {
            // Ignored: if Spring goes on to create the cache, it gets the same exception.
        } finally {
            missing.set(cache == null ? null : new PreparedCache(name, cache));
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private synchronized @Nullable Cache resolve(String name) {
        Cache stored = super.get(name);
        if ((stored != null && stored == resolved.get(name)) || !resolving.add(name)) {
            return stored;
        }
        try {
            Cache cache = stored == null ? create(name) : extendStored(name, stored);
            if (cache != null) {
                resolved.put(name, cache);
                put(name, cache);
            }
            return cache;
        } finally {
            resolving.remove(name);
        }
    }

    private @Nullable Cache create(String name) {
        PreparedCache prepared = missing.get();
        missing.remove();
        Cache cache = prepared != null && prepared.name().equals(name) ? prepared.cache() : accessor.missingCache(name);
        if (cache == null) {
            return null;
        }
        Cache decorated = extendAndDecorate(cache);
        accessor.addCacheName(name);
        return decorated;
    }

    /**
     * Extends a cache that the manager has already decorated. A custom decorator cannot be unwrapped, so the cache is then recreated and
     * decorated again.
     */
    private Cache extendStored(String name, Cache stored) {
        if (targetOf(stored) instanceof RedisCache || !extender.covers(stored.getName())) {
            return extendTarget(stored);
        }
        Cache undecorated = accessor.loadCaches().stream()
                .filter(cache -> cache.getName().equals(name))
                .findFirst()
                .orElseGet(() -> accessor.missingCache(name));
        return undecorated == null ? stored : extendAndDecorate(undecorated);
    }

    private Cache extendAndDecorate(Cache cache) {
        boolean isTransactionAware = accessor.manager().isTransactionAware();
        Cache extended = cache instanceof RedisCache redis ? extender.extend(redis, isTransactionAware) : cache;
        // A database cache (the adapter) needs its evictions before the commit. So turn the manager's flag off while it
        // decorates one, or the decorator would delay them.
        accessor.manager().setTransactionAware(isTransactionAware && !(extended instanceof RedisCacheAdapter));
        try {
            return extendTarget(accessor.decorate(extended)); // a decorator may have built another RedisCache
        } finally {
            accessor.manager().setTransactionAware(isTransactionAware);
        }
    }

    /** Extends a {@code RedisCache} that is bare or inside Spring's transaction-aware decorator. Returns any other cache unchanged. */
    private Cache extendTarget(Cache cache) {
        if (!(targetOf(cache) instanceof RedisCache target)) {
            return cache;
        }
        boolean isTransactionAware = cache instanceof TransactionAwareCacheDecorator;
        RedisCache extended = extender.extend(target, isTransactionAware);
        return isTransactionAware && !(extended instanceof RedisCacheAdapter)
                ? new TransactionAwareCacheDecorator(extended)
                : extended;
    }

    private static Cache targetOf(Cache cache) {
        return cache.getClass() == TransactionAwareCacheDecorator.class
                ? ((TransactionAwareCacheDecorator) cache).getTargetCache()
                : cache;
    }
}
