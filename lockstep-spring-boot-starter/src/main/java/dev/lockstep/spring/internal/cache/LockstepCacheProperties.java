package dev.lockstep.spring.internal.cache;

import dev.lockstep.nearcache.NearCacheSpec;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * Cache settings beyond {@code spring.cache.*}.
 *
 * @param nearCache Caches that are also kept in this JVM, keyed by cache name or by a pattern such as role:*.
 * @param caching Settings for all Redis caches.
 */
@ConfigurationProperties("lockstep")
public record LockstepCacheProperties(
        @DefaultValue Map<String, NearCache> nearCache,
        @DefaultValue Caching caching) {

    /** What a cache does when Redis cannot be reached. */
    public enum OnFailure {
        /** Values are loaded as if they were not there. */
        LOAD,
        /** The call fails, as with Spring Boot alone. */
        FAIL
    }

    /**
     * The in-process near cache of one cache.
     *
     * @param entries Maximum number of entries in the near cache. A cache has none unless this or its lease is set.
     * @param lease Maximum time that a change by another process may go unnoticed if the network fails. Between 20ms and 1m.
     *     For a never-older database cache, 50ms is the default and the most, and each commit that changes it waits that long.
     */
    public record NearCache(
            @DefaultValue("10000") long entries,
            @DefaultValue("500ms") Duration lease) {

        public NearCache {
            NearCacheSpec.entries(entries).lease(lease); // validates both
        }

        NearCacheSpec spec() {
            return NearCacheSpec.entries(entries).lease(lease);
        }
    }

    /**
     * Settings for all Redis caches.
     *
     * @param enabled Whether Lockstep extends Redis caches. If false, they keep Spring Boot's default behavior.
     * @param onFailure Whether to load the value from its source or fail the call when Redis is unreachable.
     *     With load, storing a value also succeeds after waiting in vain for lockstep.durability.replicas.
     * @param timeout How long a read waits for Redis before the value is loaded. After a timeout, later reads bypass Redis
     *     until it is available again.
     * @param allManagers Whether these settings apply to the application's own cache managers. If false, they apply only to caches that
     *     a property refers to, and with Spring Boot 4 and replica reads to those whose cache writer lacks immediateWrites().
     * @param deferEvictions Whether evictions and puts also give up after lockstep.caching.timeout instead of waiting for a failover.
     *     The entry is then deleted when Redis is available again.
     * @param clearWholeDatabase Names or patterns of caches without a key prefix that may be cleared, which deletes all keys of their
     *     Redis database. Clearing any other cache without a prefix throws.
     */
    public record Caching(
            @DefaultValue("true") boolean enabled,
            @DefaultValue("load") OnFailure onFailure,
            @DefaultValue("2s") Duration timeout,
            @DefaultValue("true") boolean allManagers,
            @DefaultValue("true") boolean deferEvictions,
            @DefaultValue List<String> clearWholeDatabase) {

        public Caching {
            if (timeout.isZero() || timeout.isNegative()) {
                throw new IllegalArgumentException(
                        "lockstep.caching.timeout must be positive, but was " + timeout.toMillis() + " ms");
            }
        }
    }
}
