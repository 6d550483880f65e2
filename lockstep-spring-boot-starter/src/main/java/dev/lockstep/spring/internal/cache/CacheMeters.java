package dev.lockstep.spring.internal.cache;

import dev.lockstep.spring.internal.cache.ordinary.NearValues;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.function.ToLongFunction;

/** Publishes the cache meters that Spring Boot lacks: reads that bypassed Redis, and near-cache hits and misses. */
record CacheMeters(CacheFeatures features) implements MeterBinder {

    @Override
    public void bindTo(MeterRegistry registry) {
        FunctionCounter.builder("lockstep.cache.bypassed", features, CacheFeatures::bypassedReads)
                .description("Cache reads that bypassed Redis because it was unreachable")
                .register(registry);
        for (String name : features.nearNames.patterns()) {
            registerNearCounter(registry, name, "hit", NearValues::hits);
            registerNearCounter(registry, name, "miss", NearValues::misses);
        }
    }

    private void registerNearCounter(
            MeterRegistry registry, String cache, String result, ToLongFunction<NearValues> value) {
        FunctionCounter.builder("lockstep.near.cache.reads", features, all ->
                        (double) all.nearCaches(cache).mapToLong(value).sum())
                .tags(Tags.of("cache", cache, "result", result))
                .description("Reads of the in-process near cache")
                .register(registry);
    }
}
