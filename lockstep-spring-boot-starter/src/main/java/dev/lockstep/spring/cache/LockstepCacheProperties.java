package dev.lockstep.spring.cache;

import dev.lockstep.nearcache.NearCacheSpec;
import java.time.Duration;
import java.util.Map;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.ConstructorBinding;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * What {@code spring.cache.*} cannot say.
 *
 * @param nearCache Caches that are also kept in this JVM, by their names or by patterns such as role:*.
 * @param caching All caches in Redis.
 */
@ConfigurationProperties("lockstep")
public record LockstepCacheProperties(
        @DefaultValue Map<String, NearCache> nearCache,
        @DefaultValue Caching caching) {

    /**
     * What a cache does when Redis cannot be reached.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum OnFailure {
        /** Values are loaded as if they were not there. */
        LOAD,
        /** The call fails, as with Spring Boot alone. */
        FAIL
    }

    /**
     * What is kept of a cache in this JVM.
     *
     * @param entries How many of its entries at most.
     * @param lease How long a change made by another process may stay unseen at most, if the network fails. From 20 ms to a minute.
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
     * All caches in Redis.
     *
     * @param enabled Whether caches in Redis have any of this; if not, they are as Spring Boot makes them.
     * @param onFailure Whether values are loaded, or the call fails.
     * @param timeout How long a read waits for Redis before the value is loaded. Once that has happened, further ones do not wait
     *     until Redis is back.
     * @param allManagers Whether this also applies to the caches of the application's own cache managers that no property names.
     * @param deferEvictions Whether an eviction or a put, too, waits for Redis only for that time, instead of waiting out a failover.
     *     Its entry is then deleted when Redis is back.
     */
    public record Caching(
            @DefaultValue("true") boolean enabled,
            @DefaultValue("load") OnFailure onFailure,
            @DefaultValue("2s") Duration timeout,
            @DefaultValue("false") boolean allManagers,
            @DefaultValue("false") boolean deferEvictions) {

        /** Lets evictions wait out a failover. */
        public Caching(boolean enabled, OnFailure onFailure, Duration timeout, boolean allManagers) {
            this(enabled, onFailure, timeout, allManagers, false);
        }

        /** Leaves the application's own cache managers out. */
        public Caching(boolean enabled, OnFailure onFailure, Duration timeout) {
            this(enabled, onFailure, timeout, false);
        }

        @ConstructorBinding
        public Caching {
            if (timeout.isZero() || timeout.isNegative()) {
                throw new IllegalArgumentException(
                        "lockstep.caching.timeout is " + timeout.toMillis() + " ms; expected more than zero");
            }
        }
    }
}
