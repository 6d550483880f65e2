package dev.lockstep.spring.cache;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.Collection;
import java.util.function.ToLongFunction;

/** What caches count that Spring Boot has no meters for. */
final class CacheMeters implements MeterBinder {

    private final CacheManagerReplacer replacer;
    private final Collection<String> nearCaches;

    /** @param nearCaches the names of the caches that are kept in this JVM */
    CacheMeters(CacheManagerReplacer replacer, Collection<String> nearCaches) {
        this.replacer = replacer;
        this.nearCaches = nearCaches;
    }

    @Override
    public void bindTo(MeterRegistry registry) {
        FunctionCounter.builder("lockstep.cache.bypassed", replacer, CacheMeters::bypassed)
                .description("Reads of caches that did without Redis, since it could not be reached")
                .register(registry);
        for (String name : nearCaches) {
            add(registry, name, "hit", NearValues::hits);
            add(registry, name, "miss", near -> near.stats().misses());
        }
    }

    private static double bypassed(CacheManagerReplacer replacer) {
        return replacer.made().stream().mapToLong(LockstepCaches::bypassed).sum();
    }

    private void add(MeterRegistry registry, String cache, String result, ToLongFunction<NearValues> value) {
        FunctionCounter.builder("lockstep.near.cache.reads", replacer, all -> count(all, cache, value))
                .tags(Tags.of("cache", cache, "result", result))
                .description("Reads of what is kept in this JVM")
                .register(registry);
    }

    private static double count(CacheManagerReplacer replacer, String cache, ToLongFunction<NearValues> value) {
        return replacer.made().stream()
                .map(caches -> caches.near().get(cache))
                .filter(near -> near != null)
                .mapToLong(value)
                .sum();
    }
}
