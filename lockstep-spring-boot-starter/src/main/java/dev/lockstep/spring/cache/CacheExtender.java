package dev.lockstep.spring.cache;

import dev.lockstep.spring.internal.CacheDefinition;
import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.WriterProbe;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.AbstractCacheManager;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ClassUtils;

/** Turns each cache that one manager creates into the cache that the properties ask for. */
final class CacheExtender {

    final String managerName;
    final CacheManagerParts parts;
    final LockstepCache.Common common;

    /** Spring Boot's manager has all its caches extended, and takes names literally. */
    final boolean isAutoConfigured;

    /** Whether the manager overrides {@code getCache}, for example to append a tenant. */
    final boolean hasComputedNames;

    private final CacheFeatures features;

    /** @throws IllegalStateException if the manager cannot be extended; the message says why */
    CacheExtender(String managerName, CacheManagerParts parts, boolean isAutoConfigured, CacheFeatures features) {
        this.managerName = managerName;
        this.parts = parts;
        this.isAutoConfigured = isAutoConfigured;
        this.features = features;
        common = features.commonOf(parts.writer());
        hasComputedNames = ClassUtils.getMethod(parts.manager().getClass(), "getCache", String.class)
                        .getDeclaringClass()
                != AbstractCacheManager.class;
    }

    boolean covers(String name) {
        return isAutoConfigured
                || features.properties.caching().allManagers()
                || features.databaseNames.match(name, true) != null
                || features.nearNames.match(name, true) != null;
    }

    /** Returns the cache itself if no property applies, or it cannot be extended. */
    RedisCache extend(RedisCache cache, boolean isTransactionAware) {
        String name = cache.getName();
        String database = match(CacheFeatures.DATABASE, features.databaseNames, name);
        String near = database == null
                ? match(CacheFeatures.NEAR, features.nearNames, name)
                : features.nearNames.match(name, !isAutoConfigured);
        if (!covers(name) || cache instanceof LockstepCache || cache instanceof RedisCacheAdapter) {
            return cache;
        }
        try {
            requireNoOverrides(cache);
            return database == null
                    ? ordinary(cache, near, false)
                    : database(cache, database, near, isTransactionAware);
        } catch (IllegalStateException e) {
            features.addLimitation(propertyOf(database, near), name, String.valueOf(e.getMessage()));
            return cache;
        }
    }

    private static String propertyOf(@Nullable String database, @Nullable String near) {
        if (database != null) {
            return CacheNames.property(CacheFeatures.DATABASE, database);
        }
        return near == null ? CacheFeatures.ALL_MANAGERS : CacheNames.property(CacheFeatures.NEAR, near);
    }

    /** Warns of a property that was probably meant for this cache, and does not cover it. */
    private @Nullable String match(String group, CacheNames names, String name) {
        String match = names.match(name, !isAutoConfigured);
        if (match == null) {
            for (String pattern : names.patterns()) {
                String intended = intendedPattern(pattern, name);
                if (intended != null) {
                    features.addCaveat(
                            CacheNames.property(group, pattern),
                            name,
                            "is not covered. If it is meant, write " + CacheNames.property(group, intended));
                }
            }
        }
        return match;
    }

    private @Nullable String intendedPattern(String pattern, String name) {
        // Spring Boot binds a name from the environment in lower case, and drops punctuation outside of brackets.
        if (pattern.equals(name.replaceAll("[^\\w-]", ""))
                || pattern.equals(name.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]", ""))) {
            return name;
        }
        String base = CacheNames.withoutOptions(pattern);
        String actual = CacheNames.withoutOptions(name);
        if (hasComputedNames && actual.startsWith(base + ":")) {
            return base + ":*";
        }
        return hasComputedNames && actual.endsWith(":" + base) ? "*:" + base : null;
    }

    private static void requireNoOverrides(RedisCache cache) {
        for (Class<?> type = cache.getClass(); type != RedisCache.class; type = type.getSuperclass()) {
            for (Method method : type.getDeclaredMethods()) {
                if (!method.isSynthetic() && !Modifier.isStatic(method.getModifiers())) {
                    throw new IllegalStateException(
                            "its class " + type.getName() + " has methods of its own, such as " + method.getName()
                                    + ", which would no longer run. Expected Spring's RedisCache; move that code into a decorator or a writer");
                }
            }
        }
    }

    private LockstepCache.Common commonOf(RedisCache cache) {
        RedisCacheWriter writer = cache.getNativeCache();
        return isAutoConfigured || writer == parts.writer() ? common : features.commonOf(writer);
    }

    private LockstepCache ordinary(RedisCache cache, @Nullable String near, boolean hasDatabaseCache) {
        LockstepCache.Common shared = commonOf(cache);
        String property = propertyOf(null, near);
        NearValues values = null;
        if (near != null && cache.getCacheConfiguration().isTimeToIdleEnabled()) {
            features.addLimitation(
                    property,
                    cache.getName(),
                    "it has time-to-idle, and Redis would not see the reads that this JVM answers");
        } else if (near != null) {
            values = features.nearCache(managerName, shared.factory(), near);
        }
        if (!WriterParts.isCustom(shared.writer())) {
            return new LockstepCache(cache.getName(), cache.getCacheConfiguration(), shared, values, hasDatabaseCache);
        }
        return new CustomWriterCache(
                cache,
                shared,
                values,
                hasDatabaseCache,
                () -> features.addLimitation(
                        property,
                        cache.getName(),
                        "its writer does more than GET the key that it is given. Set prefixes and expiries in the RedisCacheConfiguration"));
    }

    private RedisCache database(RedisCache cache, String pattern, @Nullable String near, boolean isTransactionAware) {
        CacheDefinition definition = define(cache, near, isTransactionAware);
        if (definition.probe() != null && definition.probe().transformsValues()) {
            throw new IllegalStateException(
                    "its writer does not return the result of a GET unchanged, and a database cache stores"
                            + " values without the writer. Encode values in the cache's serializer instead");
        }
        if (near != null && !near.equals(features.nearNames.matchAll(pattern, !isAutoConfigured))) {
            features.addLimitation(
                    propertyOf(null, near),
                    cache.getName(),
                    "the caches of " + propertyOf(pattern, null)
                            + " share one near cache. Use the same name or pattern in both properties");
        }
        return new RedisCacheAdapter(cache, features.databaseCache(pattern, definition));
    }

    /** Records a limitation if a cache of this name could not be extended. */
    void checkExtensible(String name) {
        extend(unregistered(name), false);
    }

    CacheDefinition define(String name) {
        return define(unregistered(name), null, false);
    }

    /** A cache as the manager would create it. */
    private RedisCache unregistered(String name) {
        try {
            return parts.configurations().containsKey(name) || !(parts.missingCache(name) instanceof RedisCache missing)
                    ? parts.createCache(name)
                    : missing;
        } catch (RuntimeException e) { // an override may need a tenant
            return new RedisCache(name, parts.writer(), parts.defaults()) {};
        }
    }

    private CacheDefinition define(RedisCache cache, @Nullable String near, boolean isTransactionAware) {
        LockstepCache.Common shared = commonOf(cache);
        boolean isCustom = WriterParts.isCustom(shared.writer());
        return new CacheDefinition(
                cache.getName(),
                cache.getCacheConfiguration(),
                isCustom
                        ? WriterParts.of(RedisCacheWriter.nonLockingRedisCacheWriter(
                                        shared.factory(), BatchStrategies.scan(1000)))
                                .writer()
                        : shared.writer(),
                isCustom ? new WriterProbe(shared.writer(), shared.factory(), cache.getName()) : null,
                () -> ordinary(cache, near, true),
                ordinary(cache, null, true),
                managerName,
                shared.factory().lockstep(),
                isTransactionAware,
                isAutoConfigured);
    }
}
