package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;

/** Gives the tests of internal packages the settings of a {@link CacheSpec}. */
public final class TestConfigs {

    private TestConfigs() {}

    public static <V> CacheConfig<V> of(CacheSpec<V> spec) {
        return spec.toConfig();
    }
}
