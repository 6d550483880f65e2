package dev.lockstep.spring.internal;

import org.springframework.cache.Cache;

/** Creates the database caches. It is a bean only if properties ask for some. */
public interface DatabaseCacheFactory {

    CacheNames names();

    /** Contacts no server and needs no other bean, since the manager is locked. */
    Cache create(String pattern, CacheDefinition definition);

    boolean hasCreated(Cache cache);
}
