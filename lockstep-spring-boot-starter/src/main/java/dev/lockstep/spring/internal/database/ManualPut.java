package dev.lockstep.spring.internal.database;

import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.KeyResolver;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.database.load.ManualLoad;
import dev.lockstep.spring.internal.database.load.PendingLoad;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A direct {@code Cache.put}. With {@code fill-on-put}, it may store a value that the thread has loaded since its miss in {@code get}. */
record ManualPut(CacheGroup group, KeyResolver resolver, Cache cache) {

    private static final Logger log = LoggerFactory.getLogger(ManualPut.class);

    /** Returns false if the put must be treated as an eviction. */
    boolean tryFill(Object key, @Nullable Object value) {
        if (!group.fillsOnPut()) {
            if (group.tryMarkLogged("put")) {
                log.warn(
                        "Cache.put on the cache '{}' evicts the key instead of storing the value. This keeps the cache"
                                + " consistent with the database. If your code uses put to fill the cache after a miss, set"
                                + " {}.fill-on-put=true. If the put comes from @Cacheable on a method that returns Mono or Flux, or on a"
                                + " Kotlin suspend function, set sync = true there. If the values do not come from the database, set {}.database=none",
                        cache.getName(),
                        group.propertyPrefix(),
                        CacheNames.property("lockstep.cache", cache.getName()));
            }
            return false;
        }
        // A put in a transaction is never stored: the database update may still follow, as it does with JPA.
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive();
        Cache ordinary = resolver.ordinaryCache(); // non-null at the level prepare, where it still serves reads
        if (ordinary != null && !inTransaction) {
            cache.evict(key);
            ordinary.put(key, value);
            return true;
        }
        ResolvedKey resolved = resolver.resolve(key);
        PendingLoad load = ManualLoad.take(group, resolved);
        try {
            if (load == null || inTransaction || group.source().holdsConnection() || !load.verifyForPut()) {
                if (group.tryMarkLogged("put")) {
                    log.info(
                            "Cache.put on the cache '{}' evicted the key instead of storing the value. A value is stored"
                                    + " only if the same thread has just had a cache miss and queried the database, outside a"
                                    + " transaction. To store values from other sources too, set {}.fill-on-put=any-load",
                            cache.getName(),
                            group.propertyPrefix());
                }
                return false;
            }
            if (load.hasClaim()) {
                load.complete(value, /* synchronizedLoad= */ false);
                return true;
            }
        } finally {
            if (load != null) {
                load.abandon(); // releases the claim unless the value was stored
            }
        }
        return isAbsentOrEqual(resolved, value);
    }

    /**
     * For a load without the claim: waits for the claim's holder, and returns whether the cache then has this value or none. If so, the
     * put need not evict. Always evicting would keep a key with many concurrent readers from ever staying cached.
     */
    private boolean isAbsentOrEqual(ResolvedKey key, @Nullable Object value) {
        ReadThrough<Object, Object> view =
                resolver.viewForRead(group.readThrough(), key, /* caller= */ null, /* arguments= */ null);
        try (Lookup<Object> lookup = view.lookUp(key.structured())) {
            return lookup.isFound() ? resolver.springFormat().hasSameEncoding(lookup.value(), value) : lookup.mayFill();
        }
    }
}
