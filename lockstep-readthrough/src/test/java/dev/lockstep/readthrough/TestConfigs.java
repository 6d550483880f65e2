package dev.lockstep.readthrough;

/** Gives the tests of internal packages the settings of a {@link CacheSpec}. */
final class TestConfigs {

    private TestConfigs() {}

    static <V> CacheConfig<V> of(CacheSpec<V> spec) {
        return spec.toConfig();
    }
}
