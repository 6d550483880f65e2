package dev.lockstep.spring.internal.cache.common;

import org.springframework.cache.Cache;

/** Creates the database caches. The bean exists only if {@code lockstep.cache.*} configures some. */
public interface DatabaseCacheFactory {

    CacheNames names();

    /**
     * Creates a cache with the settings of this pattern. It runs under the cache manager's lock, so it must not contact a server or create
     * other beans.
     */
    Cache create(String pattern, CacheDefinition definition);

    boolean hasCreated(Cache cache);
}
