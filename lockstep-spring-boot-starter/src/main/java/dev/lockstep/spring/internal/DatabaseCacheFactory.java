package dev.lockstep.spring.internal;

import org.springframework.cache.Cache;

/** Creates the Spring caches that are kept consistent with a database. The bean exists only if {@code lockstep.cache.*} configures some. */
public interface DatabaseCacheFactory {

    CacheNames names();

    /** Contacts no server and needs no other bean, since the manager is locked. */
    Cache create(String pattern, CacheDefinition definition);

    boolean hasCreated(Cache cache);
}
