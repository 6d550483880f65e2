package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.common.CacheNames;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheManager;

/** The replacement for Spring Boot's cache manager. It extends each of Spring's caches, and also returns those of {@link NamedCaches} beans. */
final class LockstepCaches extends RedisCacheManager {

    private final CacheExtender extender;
    private final CacheNames databaseNames;
    private final ObjectProvider<NamedCaches> cacheProviders;
    private final Map<String, Cache> resolvedCaches = new ConcurrentHashMap<>();

    LockstepCaches(CacheExtender extender, CacheNames databaseNames, ObjectProvider<NamedCaches> cacheProviders) {
        super(
                extender.context.writer(),
                extender.accessor.defaults(),
                extender.accessor.manager().isAllowRuntimeCacheCreation(),
                extender.accessor.configurations());
        setTransactionAware(extender.accessor.manager().isTransactionAware());
        this.extender = extender;
        this.databaseNames = databaseNames;
        this.cacheProviders = cacheProviders;
    }

    @Override
    public @Nullable Cache getCache(String name) {
        Cache cache = resolvedCaches.get(name);
        if (cache == null) {
            // Resolved lazily, since these beans may depend on this one.
            cache = cacheProviders
                    .orderedStream()
                    .flatMap(provider -> Stream.ofNullable(provider.cache(name)))
                    .findFirst()
                    .orElseGet(() -> super.getCache(name));
            if (cache instanceof RedisCacheAdapter adapter) {
                cache = adapter.target(); // unwrap the database cache
            }
            if (cache != null) {
                resolvedCaches.put(name, cache);
            }
        }
        return cache;
    }

    @Override
    public Collection<String> getCacheNames() {
        Set<String> names = new LinkedHashSet<>(super.getCacheNames());
        databaseNames.patterns().stream()
                .filter(name -> !CacheNames.hasWildcard(name))
                .forEach(names::add);
        cacheProviders.orderedStream().forEach(provider -> names.addAll(provider.names()));
        return Collections.unmodifiableSet(names);
    }

    @Override
    protected @Nullable RedisCache getMissingCache(String name) {
        return databaseNames.patterns().contains(name)
                ? createRedisCache(name, getDefaultCacheConfiguration())
                : super.getMissingCache(name);
    }

    @Override
    protected Cache decorateCache(Cache cache) {
        RedisCache extended = extender.extend((RedisCache) cache, isTransactionAware());
        // A database cache (the adapter) must see evictions before the commit, so it is not made transaction-aware.
        return extended instanceof RedisCacheAdapter ? extended : super.decorateCache(extended);
    }

    /** First lets the replaced manager reset, since the application may have configured how it does. Only Spring 7 calls this method. */
    @Override
    public void resetCaches() {
        extender.accessor.manager().resetCaches();
        for (String name : getCacheNames()) {
            Cache cache = getCache(name);
            if (cache != null) {
                cache.clear();
            }
        }
    }
}
