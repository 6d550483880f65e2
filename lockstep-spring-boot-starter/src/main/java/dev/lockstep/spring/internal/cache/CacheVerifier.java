package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.ordinary.LockstepCache;
import dev.lockstep.spring.internal.support.reflect.Delegates;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheOperation;
import org.springframework.cache.support.AbstractValueAdaptingCache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.cache.RedisCache;

/**
 * Finds cache properties that have no effect. It gets each cache that an annotation names from its manager, which creates the cache, and
 * checks that it was extended as configured. It also records and logs the limitations and caveats that it sees.
 */
record CacheVerifier(CacheManagerPostProcessor managers, Environment environment) {

    private record CacheReference(CacheManager manager, String name) {}

    /** The reason for each property that has no effect. */
    Map<String, String> findIneffective() {
        Map<String, String> ineffective = new TreeMap<>();
        checkPatterns(CacheFeatures.DATABASE_PREFIX, managers.features().databaseNames, ineffective);
        checkPatterns(CacheFeatures.NEAR_PREFIX, managers.features().nearNames, ineffective);
        List<String> settings =
                new ArrayList<>(List.of("on-failure", "timeout", "defer-evictions", "clear-whole-database"));
        if (managers.features().properties.caching().allManagers()) {
            settings.add("all-managers");
        }
        // These have no effect if no manager was extended. Asking that creates lazy managers, so ask only if needed.
        for (String setting : settings) {
            String property = "lockstep.caching." + setting;
            boolean isSet = Binder.get(environment).bind(property, String.class).isBound();
            String inactiveReason = isSet ? managers.inactiveReason() : null;
            if (inactiveReason != null) {
                ineffective.put(property, inactiveReason);
            }
        }
        return ineffective;
    }

    /** Checks each name or pattern under the property prefix {@code group}, and adds the failures to {@code ineffective}. */
    private void checkPatterns(String group, CacheNames names, Map<String, String> ineffective) {
        boolean isDatabase = group.equals(CacheFeatures.DATABASE_PREFIX);
        for (String pattern : names.patterns()) {
            String property = CacheNames.property(group, pattern);
            String inactiveReason = managers.inactiveReason();
            String reason = inactiveReason != null ? inactiveReason : checkCaches(property, pattern, names, isDatabase);
            if (reason != null) {
                ineffective.put(property, reason);
            }
        }
    }

    /**
     * Checks the caches that one property configures. Returns why it has no effect, or null if it has. It counts as ineffective if none of
     * its caches was extended, or if some annotation still gets a plain Redis cache, whose evictions would not reach the database cache.
     */
    private @Nullable String checkCaches(String property, String pattern, CacheNames names, boolean isDatabase) {
        Set<CacheReference> references = referencesMatching(names, pattern);
        // No annotation names this cache, so extend a trial instance. That records a limitation if it fails.
        if (references.isEmpty() && isDatabase && !CacheNames.hasWildcard(pattern) && !managers.isAutoConfigured()) {
            managers.extenderOf(pattern).checkExtensible(pattern);
        }
        boolean anyExtended = false;
        boolean losesEvictions = false;
        for (CacheReference reference : references) {
            List<Cache> layers = layersOf(reference);
            String reason = layers.isEmpty() ? null : whyNotExtended(reference, layers, isDatabase, names);
            if (reason != null) {
                managers.features().addLimitation(property, reference.name(), reason);
                losesEvictions |= isDatabase && layers.stream().anyMatch(RedisCache.class::isInstance);
            } else if (isDatabase) {
                warnOfWrappers(property, reference.name(), layers);
            }
            anyExtended |= reason == null;
        }
        return anyExtended && !losesEvictions
                ? null
                : managers.features().limitations().get(property);
    }

    /** The cache that the manager returns, and the caches that it wraps. Empty if the cache cannot be resolved now. */
    private static List<Cache> layersOf(CacheReference reference) {
        try {
            Cache cache = reference.manager().getCache(reference.name());
            return cache == null ? List.of() : Delegates.find(cache, Cache.class, Cache.class);
        } catch (RuntimeException e) {
            return List.of(); // the manager may need a tenant; checked on first use
        }
    }

    private void warnOfWrappers(String property, String name, List<Cache> layers) {
        CacheFeatures features = managers.features();
        for (Cache layer : layers) {
            if (layer instanceof TransactionAwareCacheDecorator) {
                features.addCaveat(
                        property,
                        name,
                        "is wrapped in a TransactionAwareCacheDecorator, which delays evictions until after"
                                + " the commit. Call setTransactionAware on the cache manager instead");
            } else if (layer instanceof AbstractValueAdaptingCache && !(layer instanceof RedisCache)) {
                String type = layer.getClass().getName();
                features.addCaveat(property, name, "is wrapped in a " + type + ", which may return stale values");
            }
        }
    }

    private Set<CacheReference> referencesMatching(CacheNames names, String pattern) {
        Set<CacheReference> references = new LinkedHashSet<>();
        managers.operations().forEach((name, operations) -> {
            if (pattern.equals(names.match(name, /* ignoreOptions= */ !managers.isAutoConfigured()))) {
                for (CacheOperation operation : operations) {
                    CacheManager manager = managers.managerOf(operation);
                    if (manager != null) {
                        references.add(new CacheReference(manager, name));
                    }
                }
            }
        });
        return references;
    }

    /** Explains why the referenced cache was not replaced as configured; null if it was. */
    private @Nullable String whyNotExtended(
            CacheReference reference, List<Cache> layers, boolean isDatabase, CacheNames names) {
        Cache redisLayer =
                layers.stream().filter(RedisCache.class::isInstance).findFirst().orElse(layers.get(0));
        if (!names.covers(redisLayer.getName())) {
            return "the cache manager renames this cache to '" + redisLayer.getName()
                    + "'. In the property, use that name or a pattern that matches it";
        }
        if (layers.stream()
                .anyMatch(layer -> managers.features().isDatabaseCache(layer)
                        || (!isDatabase
                                && layer instanceof LockstepCache lockstepCache
                                && lockstepCache.hasNearCache()))) {
            return null;
        }
        return redisLayer instanceof RedisCache && !managers.extensionFailures().isEmpty()
                ? String.join("; ", managers.extensionFailures())
                : "the cache manager " + reference.manager().getClass().getName() + " returns a "
                        + redisLayer.getClass().getName()
                        + ". Expected a cache that comes from RedisCacheManager.getCache";
    }
}
