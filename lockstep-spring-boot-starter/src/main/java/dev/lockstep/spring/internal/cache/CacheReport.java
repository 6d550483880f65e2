package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.LockstepCacheProperties.OnFailure;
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
 * Checks the cache properties once all singletons exist, and describes their effect for the configuration report in the log and in health.
 * The start fails if a database cache is configured but would not be used.
 */
final class CacheReport implements EffectiveSettings, SmartInitializingSingleton {

    private final CacheManagerPostProcessor managers;
    /** The reason for each property that the check at the start found to have no effect. */
    private final SingletonSupplier<Map<String, String>> ineffectiveAtStart;

    CacheReport(Environment environment, CacheManagerPostProcessor managers) {
        this.managers = managers;
        ineffectiveAtStart = SingletonSupplier.of(() -> new CacheVerifier(managers, environment).findIneffective());
    }

    @Override
    public void afterSingletonsInstantiated() {
        managers.extendConfigurersManager(); // Spring knows that manager only now, and the check must see it extended
        Map<String, String> ineffective = ineffectiveAtStart.obtain();
        for (String pattern : managers.features().databaseNames.patterns()) {
            String property = CacheNames.property(CacheFeatures.DATABASE_PREFIX, pattern);
            // With no manager extended (an inactive reason), as under spring.cache.type=none, no cache can be stale.
            if (ineffective.containsKey(property) && managers.inactiveReason() == null) {
                throw StartupFailures.of(property + " cannot take effect: " + ineffective.get(property));
            }
        }
    }

    @Override
    public Map<String, String> caches() {
        CacheFeatures features = managers.features();
        Map<String, String> caches = describeNearCaches(features);
        List<String> inOutage = describeOutages(features);
        if (!inOutage.isEmpty() && features.properties.caching().onFailure() == OnFailure.LOAD) {
            caches.merge("*", String.join("; ", inOutage), (near, outage) -> near + ", " + outage);
        }
        Map<String, Set<String>> caveats = new TreeMap<>();
        addCaveats(CacheFeatures.DATABASE_PREFIX, features.databaseNames, caveats);
        addCaveats(CacheFeatures.NEAR_PREFIX, features.nearNames, caveats);
        caveats.forEach((pattern, texts) ->
                caches.merge(pattern, String.join("; ", texts), (text, more) -> text + "; " + more));
        return caches;
    }

    private Map<String, String> describeNearCaches(CacheFeatures features) {
        Map<String, String> descriptions = new TreeMap<>();
        features.properties.nearCache().forEach((pattern, near) -> {
            // A limitation found after the start concerns one cache, so it does not hide a pattern that covers others.
            Map<String, String> ineffective =
                    CacheNames.hasWildcard(pattern) ? ineffectiveAtStart.obtain() : ineffectiveProperties();
            if (!ineffective.containsKey(CacheNames.property(CacheFeatures.NEAR_PREFIX, pattern))) {
                String usage = isNearCacheUsed(pattern) ? "" : " (not read yet, and not used by any @Cacheable)";
                descriptions.put(pattern, "near cache of " + near.entries() + " entries" + usage);
            }
        });
        return descriptions;
    }

    /** What the caches do while Redis is down, followed by the caches and managers that fail instead. */
    private List<String> describeOutages(CacheFeatures features) {
        List<String> texts = new ArrayList<>();
        if (managers.extendsAllCachesOfAny()) {
            texts.add("calls the cached method directly while Redis is down");
            features.unextendedCaches().forEach(texts::add);
        }
        texts.addAll(managers.extensionFailures());
        return texts;
    }

    /** The near cache of a database cache counts as used, since that cache reports its own use. */
    private boolean isNearCacheUsed(String nearPattern) {
        CacheFeatures features = managers.features();
        return features.databaseNames.matchPattern(nearPattern, /* ignoreOptions= */ true) != null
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

    /** Those found at the start, and the limitations that caches have revealed since, on their first use. */
    @Override
    public Map<String, String> ineffectiveProperties() {
        Map<String, String> ineffective = new TreeMap<>(ineffectiveAtStart.obtain());
        managers.features().limitations().forEach(ineffective::putIfAbsent);
        return ineffective;
    }
}
