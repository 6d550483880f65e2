package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.common.AnnotatedNames;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.support.EffectiveSettings;
import dev.lockstep.spring.internal.support.StartupFailures;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.core.env.Environment;
import org.springframework.util.function.SingletonSupplier;

/**
 * Describes near caches and ignored cache properties for the configuration report. Fails startup if a database cache is configured but
 * would not be used.
 */
final class CacheReport implements EffectiveSettings, SmartInitializingSingleton {

    private final CacheManagerPostProcessor managers;
    private final SingletonSupplier<Map<String, String>> ineffectiveAtStart;

    CacheReport(Environment environment, CacheManagerPostProcessor managers) {
        this.managers = managers;
        ineffectiveAtStart = SingletonSupplier.of(() -> new CacheVerifier(managers, environment).findIneffective());
    }

    @Override
    public void afterSingletonsInstantiated() {
        managers.extendConfigurersManager();
        Map<String, String> ineffective = ineffectiveAtStart.obtain();
        for (String pattern : managers.features().databaseNames.patterns()) {
            String property = CacheNames.property(CacheFeatures.DATABASE_PREFIX, pattern);
            // Without any Redis cache manager, as with spring.cache.type=none in a test, no cache can be stale.
            if (ineffective.containsKey(property) && managers.inactiveReason() == null) {
                throw StartupFailures.of(property + " cannot take effect: " + ineffective.get(property));
            }
        }
    }

    @Override
    public Map<String, String> caches() {
        LockstepCacheProperties properties = managers.features().properties;
        Map<String, String> caches = new TreeMap<>();
        properties.nearCache().forEach((pattern, near) -> {
            // A limitation of a pattern may concern only one of its caches.
            Map<String, String> ineffective =
                    CacheNames.hasWildcard(pattern) ? ineffectiveAtStart.obtain() : ineffectiveProperties();
            if (!ineffective.containsKey(CacheNames.property(CacheFeatures.NEAR_PREFIX, pattern))) {
                caches.put(
                        pattern,
                        "near cache of " + near.entries() + " entries"
                                + (isNearCacheUsed(pattern) ? "" : " (not read yet, and not used by any @Cacheable)"));
            }
        });
        List<String> inOutage = new ArrayList<>();
        if (managers.extendsAllCachesOfAny()) {
            inOutage.add("calls the cached method directly while Redis is down");
            managers.features().unextendedCaches().forEach(inOutage::add);
        }
        inOutage.addAll(managers.extensionFailures());
        if (!inOutage.isEmpty() && properties.caching().onFailure() == LockstepCacheProperties.OnFailure.LOAD) {
            caches.merge("*", String.join("; ", inOutage), (near, outage) -> near + ", " + outage);
        }
        Map<String, Set<String>> caveats = new TreeMap<>();
        addCaveats(CacheFeatures.DATABASE_PREFIX, managers.features().databaseNames, caveats);
        addCaveats(CacheFeatures.NEAR_PREFIX, managers.features().nearNames, caveats);
        caveats.forEach((pattern, texts) ->
                caches.merge(pattern, String.join("; ", texts), (text, more) -> text + "; " + more));
        return caches;
    }

    private boolean isNearCacheUsed(String nearPattern) {
        CacheFeatures features = managers.features();
        return features.databaseNames.matchPattern(nearPattern, true) != null // a database cache reports its own use
                || features.nearCaches(nearPattern).anyMatch(values -> values.misses() > 0)
                || AnnotatedNames.cacheableNames(managers.operations()).stream()
                        .anyMatch(name -> features.nearNames.isBestMatch(nearPattern, name));
    }

    private void addCaveats(String group, CacheNames names, Map<String, Set<String>> caveats) {
        for (String pattern : names.patterns()) {
            String caveat = managers.features().caveat(CacheNames.property(group, pattern));
            // An annotation names this cache exactly, but its manager overrides getCache and may change the name.
            if (caveat == null
                    && !CacheNames.hasWildcard(pattern)
                    && managers.inactiveReason() == null
                    && managers.operations().keySet().stream().anyMatch(name -> names.isBestMatch(pattern, name))
                    && managers.extenderOf(pattern).hasComputedNames) {
                caveat = "if your cache manager appends a tenant ID to cache names, configure these settings for a"
                        + " pattern such as " + pattern + ":*";
            }
            if (caveat != null) {
                caveats.computeIfAbsent(pattern, key -> new LinkedHashSet<>()).add(caveat);
            }
        }
    }

    @Override
    public Map<String, String> ineffectiveProperties() {
        Map<String, String> ineffective = new TreeMap<>(ineffectiveAtStart.obtain());
        managers.features().limitations().forEach(ineffective::putIfAbsent);
        return ineffective;
    }
}
