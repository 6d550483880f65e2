package dev.lockstep.spring.internal.cache.common;

import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;

/** A cache that can compute a Redis key now and evict it later, when the thread may serve another tenant. */
public interface DeferredEvictions extends Cache {

    /**
     * Returns the eviction to run later. Results for equal keys are equal, so that a transaction can deduplicate them.
     *
     * @param key null for all entries under the caller's prefix
     */
    Runnable prepareEviction(@Nullable Object key);
}
