package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Lookup;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/** A {@code Cache.put} of the application, which stores its value only if it completes a {@link ManualLoad}. */
record ManualPut(DatabaseCache cache, KeyResolver keys) {

    private static final Logger log = LoggerFactory.getLogger(DatabaseCache.class);

    /** Returns false if the put has to count as a change. */
    boolean tryFill(Object key, @Nullable Object value) {
        if (!cache.group.fillsOnPut()) {
            if (cache.group.shouldLog("put")) {
                log.warn(
                        "Cache.put on the cache {} evicts the key instead of storing the value. If your code puts what it has loaded"
                                + " after a miss, set {}.fill-on-put=true",
                        cache.getName(),
                        cache.group.property());
            }
            return false;
        }
        // In a transaction, the update may follow the put, as it does with JPA.
        boolean inTransaction = TransactionSynchronizationManager.isActualTransactionActive();
        Cache ordinary = keys.ordinary();
        if (ordinary != null && !inTransaction) {
            cache.evict(key);
            ordinary.put(key, value);
            return true;
        }
        ResolvedKey resolved = keys.resolve(key);
        PendingLoad load = ManualLoad.take(cache, resolved);
        try {
            if (load == null || inTransaction || cache.source().isHeld() || !load.mayFillOnPut()) {
                if (cache.group.shouldLog("put")) {
                    log.info(
                            "A Cache.put on the cache {} evicts its key. It stores a value only outside of a transaction, after its thread has"
                                    + " missed the key and queried the cache's database. For values from another service, set {}.fill-on-put=any-load",
                            cache.getName(),
                            cache.group.property());
                }
                return false;
            }
            if (load.hasClaim()) {
                load.loaded(value, false);
                return true;
            }
        } finally {
            if (load != null) {
                load.giveUp();
            }
        }
        return isAbsentOrEqual(resolved, value);
    }

    /**
     * Whether the cache has this value or none, once the caller with the claim has finished. An eviction is then needless, and would keep a
     * key with many readers from ever being filled.
     */
    private boolean isAbsentOrEqual(ResolvedKey key, @Nullable Object value) {
        try (Lookup<Object> now = keys.view(cache.values(), key.namespace()).lookUp(key.structured())) {
            return now.isFound() ? keys.plain().hasSameEncoding(now.value(), value) : now.mayFill();
        }
    }
}
