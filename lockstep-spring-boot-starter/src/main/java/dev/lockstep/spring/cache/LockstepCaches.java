package dev.lockstep.spring.cache;

import dev.lockstep.spring.internal.CacheNames;
import java.lang.reflect.Method;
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
import org.springframework.util.ReflectionUtils;

/** Replaces Spring Boot's cache manager. Beside its extended caches, it returns those of {@link NamedCaches} beans. */
final class LockstepCaches extends RedisCacheManager {

    /** Since Spring 7. */
    private static final @Nullable Method RESET = ReflectionUtils.findMethod(RedisCacheManager.class, "resetCaches");

    private final CacheExtender extender;
    private final CacheNames databaseNames;
    private final ObjectProvider<NamedCaches> otherKinds;
    private final Map<String, Cache> decided = new ConcurrentHashMap<>();

    LockstepCaches(CacheExtender extender, CacheNames databaseNames, ObjectProvider<NamedCaches> otherKinds) {
        super(
                extender.common.writer(),
                extender.parts.defaults(),
                extender.parts.manager().isAllowRuntimeCacheCreation(),
                extender.parts.configurations());
        setTransactionAware(extender.parts.manager().isTransactionAware());
        this.extender = extender;
        this.databaseNames = databaseNames;
        this.otherKinds = otherKinds;
    }

    @Override
    public @Nullable Cache getCache(String name) {
        Cache cache = decided.get(name);
        if (cache == null) {
            // Not earlier: these beans may need this one.
            cache = otherKinds
                    .orderedStream()
                    .flatMap(kind -> Stream.ofNullable(kind.cache(name)))
                    .findFirst()
                    .orElseGet(() -> super.getCache(name));
            if (cache instanceof RedisCacheAdapter adapter) {
                cache = adapter.target(); // whose native cache is the ReadThrough
            }
            if (cache != null) {
                decided.put(name, cache);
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
        otherKinds.orderedStream().forEach(kind -> names.addAll(kind.names()));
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
        return extended instanceof RedisCacheAdapter ? extended : super.decorateCache(extended);
    }

    /** Overrides a method of Spring 7. The application may have configured how Spring Data resets caches. */
    public void resetCaches() {
        if (RESET != null) {
            ReflectionUtils.invokeMethod(RESET, extender.parts.manager());
        }
        for (String name : getCacheNames()) {
            Cache cache = getCache(name);
            if (cache != null) {
                cache.clear();
            }
        }
    }
}
