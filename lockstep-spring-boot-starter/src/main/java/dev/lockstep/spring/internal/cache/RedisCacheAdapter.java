package dev.lockstep.spring.internal.cache;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.Cache;
import org.springframework.data.redis.cache.RedisCache;

/** Presents a database cache as a {@link RedisCache}, since managers and applications cast to that type. */
final class RedisCacheAdapter extends RedisCache {

    private final Cache target;

    RedisCacheAdapter(RedisCache original, Cache target) {
        super(original.getName(), original.getNativeCache(), original.getCacheConfiguration());
        this.target = target;
    }

    Cache target() {
        return target;
    }

    @Override
    public @Nullable ValueWrapper get(Object key) {
        return target.get(key);
    }

    @Override
    public <T> @Nullable T get(Object key, @Nullable Class<T> type) {
        return target.get(key, type);
    }

    @Override
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        return target.get(key, loader);
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        return CompletableFuture.completedFuture(target.get(key));
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        return target.retrieve(key, loader);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        target.put(key, value);
    }

    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        return target.putIfAbsent(key, value);
    }

    @Override
    public void evict(Object key) {
        target.evict(key);
    }

    @Override
    public boolean evictIfPresent(Object key) {
        return target.evictIfPresent(key);
    }

    @Override
    public void clear() {
        target.clear();
    }

    @Override
    public void clear(String keyPattern) {
        target.clear(); // a database cache cannot select keys by a pattern
    }

    @Override
    public boolean invalidate() {
        return target.invalidate();
    }
}
