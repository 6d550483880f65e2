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
    private final Runnable onBypass;
    private final boolean hasDatabaseCache;

    /** Whether the writer needs the server for a hit, for example to extend the expiry. */
    private volatile boolean needsServer;

    CustomWriterCache(
            RedisCache original,
            Common common,
            @Nullable NearValues near,
            boolean hasDatabaseCache,
            Runnable onBypass) {
        super(original.getName(), original.getCacheConfiguration(), common, near, hasDatabaseCache);
        this.original = original;
        this.hasDatabaseCache = hasDatabaseCache;
        this.probe = new WriterProbe(common.writer(), common.factory(), original.getName());
        this.outages = common.outages();
        this.onBypass = onBypass;
    }

    private boolean isUntracked(Object key) {
        byte[] name = nameOf(key);
        if (!needsServer && Arrays.equals(probe.redisKey(name), name)) {
            return false;
        }
        onBypass.run();
        return true;
    }

    @Override
    @Nullable
    Object decode(byte[] name, byte[] stored) {
        byte[] decoded = probe.decode(name, stored);
        if (decoded == null) {
            needsServer = true;
            return null;
        }
        return super.decode(name, decoded);
    }

    /** Many writers leave their asynchronous methods unimplemented. */
    @Override
    boolean mayBlock() {
        return true;
    }

    @Override
    boolean removeOnce(byte[] name) {
        new PinnedKeyCache(this, name).evict("");
        return false; // the writer does not say
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        if (!isUntracked(key)) {
            return super.lookup(key);
        }
        ValueWrapper found = original.get(key);
        return found == null ? null : toStoreValue(found.get());
    }

    /** The writer decides how loads are synchronized, unless Redis is away, or may have the entry of a database cache. */
    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper known = get(key);
        if (known != null) {
            return (T) known.get();
        }
        byte[] name = nameOf(key);
        T value = (hasDatabaseCache || outages.isAway(name)) && !isUntracked(key)
                ? super.get(key, loader)
                : original.get(key, loader);
        forget(name);
        return value;
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        if (hasDatabaseCache && !isUntracked(key)) {
            return super.retrieve(key);
        }
        return outages.bypasses(nameOf(key)) ? CompletableFuture.completedFuture(null) : original.retrieve(key);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        if (hasDatabaseCache && !isUntracked(key)) {
            return super.retrieve(key, loader);
        }
        return outages.bypasses(nameOf(key)) ? loader.get() : original.retrieve(key, loader);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        change(isUntracked(key), () -> original.put(key, value), () -> super.put(key, value));
    }

    @Override
    public void evict(Object key) {
        change(mayEvictOthers(key), () -> original.evict(key), () -> super.evict(key));
    }

    @Override
    public boolean evictIfPresent(Object key) {
        boolean[] removed = {false};
        byte[] name = nameOf(key);
        Runnable eviction = () -> removed[0] = original.evictIfPresent(key);
        change(mayEvictOthers(key), eviction, () -> outages.write(scope(), name, eviction));
        forget(name);
        return removed[0];
    }

    /** Some writers take a star in a key for a wildcard. */
    private boolean mayEvictOthers(Object key) {
        return convertKey(key).contains("*") || isUntracked(key);
    }

    @Override
    public void clear() {
        change(isUntracked("*"), original::clear, super::clear);
    }

    @Override
    public boolean invalidate() {
        change(isUntracked("*") || !outages.isAway(nameOf("*")), original::invalidate, super::invalidate);
        return false;
    }

    private void change(boolean isDirect, Runnable direct, Runnable tracked) {
        if (isDirect) {
            direct.run();
            forgetAll(scope());
        } else {
            tracked.run();
        }
    }
}
