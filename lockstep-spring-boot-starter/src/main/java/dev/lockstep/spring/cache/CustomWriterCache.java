package dev.lockstep.spring.cache;

import dev.lockstep.spring.internal.PinnedKeyCache;
import dev.lockstep.spring.internal.WriterProbe;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.data.redis.cache.RedisCache;

/**
 * A {@link LockstepCache} over an application's own writer, which makes all changes and decodes all values. Near caches and outages are
 * tracked by Redis key, so a call for which the writer uses another key goes to Spring's cache.
 */
final class CustomWriterCache extends LockstepCache {

    private final RedisCache original;
    private final WriterProbe probe;
    private final Outages outages;
    private final Runnable onRewrittenKey;

    CustomWriterCache(
            RedisCache original,
            Common common,
            @Nullable NearValues near,
            boolean hasDatabaseCache,
            Runnable onRewrittenKey) {
        super(original.getName(), original.getCacheConfiguration(), common, near, hasDatabaseCache);
        this.original = original;
        this.probe = new WriterProbe(common.writer(), original.getName());
        this.outages = common.outages();
        this.onRewrittenKey = onRewrittenKey;
    }

    private boolean rewrites(Object key) {
        byte[] name = nameOf(key);
        if (Arrays.equals(probe.redisKey(name), name)) {
            return false;
        }
        onRewrittenKey.run();
        return true;
    }

    @Override
    @Nullable
    Object decode(byte[] name, byte[] stored) {
        byte[] decoded = probe.decode(name, stored);
        return decoded == null ? null : super.decode(name, decoded);
    }

    /** Many writers leave their asynchronous methods unimplemented. */
    @Override
    boolean mayBlock() {
        return true;
    }

    @Override
    boolean removeOnce(byte[] name) {
        return new PinnedKeyCache(this, name).evictIfPresent("");
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        if (!rewrites(key)) {
            return super.lookup(key);
        }
        ValueWrapper found = original.get(key);
        return found == null ? null : toStoreValue(found.get());
    }

    /** The writer decides how loads are synchronized, unless Redis is away. */
    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper known = get(key);
        if (known != null) {
            return (T) known.get();
        }
        byte[] name = nameOf(key);
        T value = outages.isAway(name) && !rewrites(key) ? super.get(key, loader) : original.get(key, loader);
        forget(name);
        return value;
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        return outages.bypasses(nameOf(key)) ? CompletableFuture.completedFuture(null) : original.retrieve(key);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        return outages.bypasses(nameOf(key)) ? loader.get() : original.retrieve(key, loader);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        change(rewrites(key), () -> original.put(key, value), () -> super.put(key, value));
    }

    @Override
    public void evict(Object key) {
        change(mayEvictOthers(key), () -> original.evict(key), () -> super.evict(key));
    }

    @Override
    public boolean evictIfPresent(Object key) {
        boolean[] removed = {false};
        change(
                mayEvictOthers(key),
                () -> removed[0] = original.evictIfPresent(key),
                () -> removed[0] = super.evictIfPresent(key));
        return removed[0];
    }

    /** Some writers take a star in a key for a wildcard. */
    private boolean mayEvictOthers(Object key) {
        return convertKey(key).contains("*") || rewrites(key);
    }

    @Override
    public void clear() {
        change(rewrites("*"), original::clear, super::clear);
    }

    @Override
    public boolean invalidate() {
        clear();
        return false;
    }

    private void change(boolean keysUnknown, Runnable direct, Runnable tracked) {
        if (keysUnknown) {
            direct.run();
            forgetAll(scope());
        } else {
            tracked.run();
        }
    }
}
