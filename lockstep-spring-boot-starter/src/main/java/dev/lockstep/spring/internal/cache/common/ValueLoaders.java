package dev.lockstep.spring.internal.cache.common;

import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;

/** Runs the loader of {@code Cache.get(key, loader)}. */
public final class ValueLoaders {
    private ValueLoaders() {}

    public static <T> @Nullable T call(Object key, Callable<T> loader) {
        try {
            return loader.call();
        } catch (Exception e) {
            throw new Cache.ValueRetrievalException(key, loader, e);
        }
    }
}
