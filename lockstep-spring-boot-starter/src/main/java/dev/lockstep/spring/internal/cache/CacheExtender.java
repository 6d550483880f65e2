package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.ordinary.CustomWriterCache;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import dev.lockstep.spring.internal.cache.ordinary.NearValues;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts;
import dev.lockstep.spring.internal.connection.WriterProbe;
import dev.lockstep.spring.internal.support.reflect.CacheManagerAccessor;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.AbstractCacheManager;
import org.springframework.data.redis.cache.BatchStrategies;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.util.ClassUtils;

/** Extends the caches of one Redis cache manager: replaces each by the ordinary or database cache that the properties configure. */
final class CacheExtender {

    final String managerName;
    final CacheManagerAccessor accessor;
    /** What the caches of the manager's writer share, such as the connection factory and the outage tracker. */
    final LockstepCache.Context context;

    /** Whether this is Spring Boot's manager. Only there does a suffix such as {@code #30m} count as part of a cache's name. */
    final boolean isAutoConfigured;

    /** Whether the manager writes asynchronously and reads from replicas. Users would miss their own writes, so all caches are extended. */
    final boolean needsSynchronousWrites;

    /** Whether the manager overrides {@code getCache}, for example to append a tenant. */
    final boolean hasComputedNames;

    private final CacheFeatures features;

    /** @throws IllegalStateException if the manager cannot be extended; the message says why */
    CacheExtender(String managerName, CacheManagerAccessor accessor, boolean isAutoConfigured, CacheFeatures features) {
        this.managerName = managerName;
        this.accessor = accessor;
        this.isAutoConfigured = isAutoConfigured;
        this.features = features;
        context = features.contextOf(accessor.writer());
        needsSynchronousWrites = !isAutoConfigured && WriterParts.replicaReadsOvertakeWrites(accessor.writer());
        hasComputedNames = ClassUtils.getMethod(accessor.manager().getClass(), "getCache", String.class)
                        .getDeclaringClass()
                != AbstractCacheManager.class;
    }

    /** Whether all caches are extended, and not only those that a property names. */
    boolean coversAll() {
        return isAutoConfigured
                || needsSynchronousWrites
                || features.properties.caching().allManagers();
    }

    /** Whether the cache of this name should be extended. */
    boolean covers(String name) {
        return coversAll() || features.databaseNames.covers(name) || features.nearNames.covers(name);
    }

    /** Returns the replacement for a cache; the cache itself if no property applies, or if it is already extended or cannot be. */
    RedisCache extend(RedisCache cache, boolean isTransactionAware) {
        String name = cache.getName();
        String databasePattern = matchOrWarn(CacheFeatures.DATABASE_PREFIX, features.databaseNames, name);
        String nearPattern = databasePattern == null
                ? matchOrWarn(CacheFeatures.NEAR_PREFIX, features.nearNames, name)
                : features.nearNames.match(name, /* ignoreOptions= */ !isAutoConfigured);
        if (!covers(name) || cache instanceof LockstepCache || cache instanceof RedisCacheAdapter) {
            return cache;
        }
        try {
            requireNoOverrides(cache);
            return databasePattern == null
                    ? createOrdinaryCache(cache, nearPattern)
                    : createDatabaseCache(cache, databasePattern, nearPattern, isTransactionAware);
        } catch (IllegalStateException e) {
            String advice = needsSynchronousWrites
                    ? ". Since reads go to replicas, also configure the cache's RedisCacheWriter with immediateWrites()"
                    : "";
            String property = databasePattern == null
                    ? ordinaryProperty(nearPattern)
                    : CacheNames.property(CacheFeatures.DATABASE_PREFIX, databasePattern);
            features.addLimitation(property, name, e.getMessage() + advice);
            return cache;
        }
    }

    /** The property because of which an ordinary cache is extended. */
    private static String ordinaryProperty(@Nullable String nearPattern) {
        return nearPattern == null
                ? CacheFeatures.ALL_MANAGERS
                : CacheNames.property(CacheFeatures.NEAR_PREFIX, nearPattern);
    }

    /** Returns the pattern that covers a cache. If none does, warns of any pattern that was probably meant to, and returns null. */
    private @Nullable String matchOrWarn(String group, CacheNames names, String name) {
        String match = names.match(name, /* ignoreOptions= */ !isAutoConfigured);
        if (match == null) {
            for (String pattern : names.patterns()) {
                String intended = intendedPattern(pattern, name);
                if (intended != null) {
                    features.addCaveat(
                            CacheNames.property(group, pattern),
                            name,
                            "does not match the cache name in this property, so the property does not apply. To configure"
                                    + " this cache, use "
                                    + CacheNames.property(group, intended));
                }
            }
        }
        return match;
    }

    /** The corrected pattern, if this one appears to be a failed attempt to match the name; else null. */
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
                            "its class " + type.getName() + " declares its own methods, such as " + method.getName()
                                    + ", which Lockstep would bypass. Use Spring's RedisCache, and move that code into"
                                    + " a decorator or a RedisCacheWriter");
                }
            }
        }
    }

    @SuppressWarnings("ReferenceEquality")
    private LockstepCache.Context contextOf(RedisCache cache) {
        RedisCacheWriter writer = cache.getNativeCache();
        return isAutoConfigured || writer == accessor.writer() ? context : features.contextOf(writer);
    }

    /** @param nearPattern the configured near-cache pattern; null for no near cache */
    private LockstepCache createOrdinaryCache(RedisCache cache, @Nullable String nearPattern) {
        LockstepCache.Context cacheContext = contextOf(cache);
        String property = ordinaryProperty(nearPattern);
        NearValues nearCache = null;
        if (nearPattern != null && cache.getCacheConfiguration().isTimeToIdleEnabled()) {
            features.addLimitation(
                    property,
                    cache.getName(),
                    "time-to-idle is enabled, and near cache hits would not reset the TTL in Redis. Disable"
                            + " time-to-idle for this cache, or remove the property");
        } else if (nearPattern != null) {
            nearCache = features.nearCache(managerName, cacheContext.factory(), nearPattern);
        }
        if (!WriterParts.isCustom(cacheContext.writer())) {
            return new LockstepCache(cache.getName(), cache.getCacheConfiguration(), cacheContext, nearCache);
        }
        return new CustomWriterCache(
                cache,
                cacheContext,
                nearCache,
                () -> features.addLimitation(
                        property,
                        cache.getName(),
                        "its custom RedisCacheWriter changes keys or sends extra commands on reads, so Lockstep passes"
                                + " calls straight to that writer. Remove the custom writer, and set key prefixes and"
                                + " TTLs in the RedisCacheConfiguration"));
    }

    private RedisCache createDatabaseCache(
            RedisCache cache, String pattern, @Nullable String nearPattern, boolean isTransactionAware) {
        CacheDefinition definition = define(cache, nearPattern, isTransactionAware);
        if (definition.probe() != null && definition.probe().transformsValues()) {
            throw new IllegalStateException(
                    "its custom RedisCacheWriter transforms values, and a database cache would bypass that writer."
                            + " Encode values in the cache's serializer instead");
        }
        if (nearPattern != null && !nearPattern.equals(features.nearNames.matchPattern(pattern, !isAutoConfigured))) {
            features.addLimitation(
                    ordinaryProperty(nearPattern),
                    cache.getName(),
                    "all caches matched by " + CacheNames.property(CacheFeatures.DATABASE_PREFIX, pattern)
                            + " share one near cache, which cannot be configured per cache. Use the same name or"
                            + " pattern in both properties");
        }
        return new RedisCacheAdapter(cache, features.databaseCache(pattern, definition));
    }

    /** Records a limitation if a cache of this name could not be extended. */
    void checkExtensible(String name) {
        extend(createUnregistered(name), /* isTransactionAware= */ false);
    }

    CacheDefinition define(String name) {
        return define(createUnregistered(name), /* nearPattern= */ null, /* isTransactionAware= */ false);
    }

    /** A cache as the manager would create it: from its configuration for this name, or else as a cache that is missing at run time. */
    private RedisCache createUnregistered(String name) {
        try {
            boolean isConfigured = accessor.configurations().containsKey(name);
            return !isConfigured && accessor.missingCache(name) instanceof RedisCache missing
                    ? missing
                    : accessor.createCache(name);
        } catch (RuntimeException e) { // an override may need a tenant
            return new RedisCache(name, accessor.writer(), accessor.defaults()) {};
        }
    }

    /** Collects what a database cache needs to replace this cache. */
    private CacheDefinition define(RedisCache cache, @Nullable String nearPattern, boolean isTransactionAware) {
        LockstepCache.Context cacheContext = contextOf(cache);
        boolean isCustom = WriterParts.isCustom(cacheContext.writer());
        // A database cache bypasses a custom writer. It gets a standard writer, and a probe that shows how the custom
        // one changes keys.
        return new CacheDefinition(
                cache.getName(),
                cache.getCacheConfiguration(),
                isCustom
                        ? WriterParts.of(RedisCacheWriter.nonLockingRedisCacheWriter(
                                        cacheContext.factory(), BatchStrategies.scan(1000)))
                                .writer()
                        : cacheContext.writer(),
                isCustom ? new WriterProbe(cacheContext.writer(), cacheContext.factory(), cache.getName()) : null,
                /* ordinaryCache= */ () -> createOrdinaryCache(cache, nearPattern),
                /* evictor= */ createOrdinaryCache(cache, /* nearPattern= */ null),
                managerName,
                cacheContext.factory().lockstep(),
                isTransactionAware,
                isAutoConfigured);
    }
}
