package dev.lockstep.spring.cache;

import dev.lockstep.spring.internal.CacheNames;
import dev.lockstep.spring.internal.Delegates;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

/** Asks each manager for the caches that annotations name, and finds the properties that do not reach them. */
record CacheVerifier(CacheManagerPostProcessor managers, Environment environment) {

    private record Request(CacheManager manager, String name) {}

    /** The reason for each property that has no effect. */
    Map<String, String> findIneffective() {
        Map<String, String> ineffective = new TreeMap<>();
        check(CacheFeatures.DATABASE, managers.features().databaseNames, ineffective);
        check(CacheFeatures.NEAR, managers.features().nearNames, ineffective);
        for (String property : List.of("lockstep.caching.on-failure", "lockstep.caching.timeout")) {
            String inactiveReason =
                    Binder.get(environment).bind(property, String.class).isBound() ? managers.inactiveReason() : null;
            if (inactiveReason != null) {
                ineffective.put(property, inactiveReason);
            }
        }
        if (managers.features().properties.caching().allManagers()) {
            String inactiveReason = Objects.requireNonNullElseGet(
                    managers.inactiveReason(), () -> String.join("; ", managers.extensionFailures()));
            if (!inactiveReason.isEmpty()) {
                ineffective.put(CacheFeatures.ALL_MANAGERS, inactiveReason);
            }
        }
        return ineffective;
    }

    private void check(String group, CacheNames names, Map<String, String> ineffective) {
        boolean isDatabase = group.equals(CacheFeatures.DATABASE);
        for (String pattern : names.patterns()) {
            String property = CacheNames.property(group, pattern);
            String inactiveReason = managers.inactiveReason();
            if (inactiveReason != null) {
                ineffective.put(property, inactiveReason);
                continue;
            }
            Set<Request> requests = requestsOf(names, pattern);
            if (requests.isEmpty() && isDatabase && !CacheNames.hasWildcard(pattern) && !managers.isAutoConfigured()) {
                managers.extenderOf(pattern).checkExtensible(pattern);
            }
            boolean anyExtended = false;
            boolean losesEvictions = false;
            for (Request request : requests) {
                List<Cache> layers = layersOf(request);
                String reason = layers.isEmpty() ? null : whyNotExtended(request, layers, isDatabase, names);
                if (reason != null) {
                    managers.features().addLimitation(property, request.name(), reason);
                    losesEvictions |= isDatabase && layers.stream().anyMatch(RedisCache.class::isInstance);
                } else if (isDatabase) {
                    checkLayers(property, request.name(), layers);
                }
                anyExtended |= reason == null;
            }
            String limitation = managers.features().limitations().get(property);
            if (limitation != null && (!anyExtended || losesEvictions)) {
                ineffective.put(property, limitation);
            }
        }
    }

    /** The cache that an annotation gets, and those that it delegates to. */
    private static List<Cache> layersOf(Request request) {
        try {
            Cache cache = request.manager().getCache(request.name());
            return cache == null ? List.of() : Delegates.find(cache, Cache.class, Cache.class);
        } catch (RuntimeException e) {
            return List.of(); // it may need a tenant; CacheExtender reports what it finds later
        }
    }

    private void checkLayers(String property, String name, List<Cache> layers) {
        for (Cache layer : layers) {
            if (layer instanceof TransactionAwareCacheDecorator) {
                managers.features()
                        .addCaveat(
                                property,
                                name,
                                "gets evictions only after the commit, through a TransactionAwareCacheDecorator. Use the manager's setTransactionAware instead");
            } else if (layer instanceof AbstractValueAdaptingCache && !(layer instanceof RedisCache)) {
                managers.features()
                        .addCaveat(
                                property,
                                name,
                                "is behind a " + layer.getClass().getName() + ", which may return older values");
            }
        }
    }

    private Set<Request> requestsOf(CacheNames names, String pattern) {
        Set<Request> requests = new LinkedHashSet<>();
        managers.operations().forEach((name, operations) -> {
            if (pattern.equals(names.match(name, !managers.isAutoConfigured()))) {
                for (CacheOperation operation : operations) {
                    CacheManager manager = managers.managerOf(operation);
                    if (manager != null) {
                        requests.add(new Request(manager, name));
                    }
                }
            }
        });
        return requests;
    }

    private @Nullable String whyNotExtended(Request request, List<Cache> layers, boolean isDatabase, CacheNames names) {
        Cache named =
                layers.stream().filter(RedisCache.class::isInstance).findFirst().orElse(layers.get(0));
        if (names.match(named.getName(), true) == null) {
            return "its manager names it " + named.getName() + ". Use that name, or a pattern that covers it";
        }

        if (layers.stream()
                .anyMatch(layer -> managers.features().isDatabaseCache(layer)
                        || (!isDatabase && layer instanceof LockstepCache own && own.hasNearCache()))) {
            return null;
        }
        return named instanceof RedisCache && !managers.extensionFailures().isEmpty()
                ? String.join("; ", managers.extensionFailures())
                : "its annotation gets a " + named.getClass().getName() + " from a "
                        + request.manager().getClass().getName()
                        + ". Expected a cache that comes from RedisCacheManager.getCache";
    }
}
