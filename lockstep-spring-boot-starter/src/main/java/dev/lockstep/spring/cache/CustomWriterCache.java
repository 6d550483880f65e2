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
 * A {@link LockstepCache} for an application's custom RedisCacheWriter, which performs all writes and decodes all values.
 *
 * <p>The superclass tracks near (in-process) cache entries and outages by Redis key, so it can serve a call only if it knows the key that
 * the writer uses. A {@link WriterProbe} finds that key by running the writer against a stub connection.
 */
final class CustomWriterCache extends LockstepCache {

    private enum Route {
        /** Through the superclass, with near cache and outage handling. */
        TRACKED,
        /** Directly to Spring's original cache. */
        ORIGINAL
    }

    private final RedisCache original;
    private final WriterProbe probe;
    /** Tracks unreachable shards. Reads of their keys count as misses, and changed keys are deleted once the shard is back. */
    private final OutageTracker outages;
    /** Warns that the configured features do not apply to this cache. */
    private final Runnable warnUntracked;
    /** Whether a lockstep-readthrough cache has the same name, and may store entries in a foreign format at these keys. */
    private final boolean hasDatabaseCache;

    /** Whether the writer needs the server for a hit, for example to extend the expiry. */
    private volatile boolean needsServer;

    CustomWriterCache(
            RedisCache original,
            Context context,
            @Nullable NearValues near,
            boolean hasDatabaseCache,
            Runnable warnUntracked) {
        super(original.getName(), original.getCacheConfiguration(), context, near, hasDatabaseCache);
        this.original = original;
        this.hasDatabaseCache = hasDatabaseCache;
        this.probe = new WriterProbe(context.writer(), context.factory(), original.getName());
        this.outages = context.outages();
        this.warnUntracked = warnUntracked;
    }

    /** Falls back to the original cache, with a warning, if the writer changes the key or needs further commands. */
    private Route chooseRoute(Object key) {
        byte[] redisKey = redisKeyOf(key);
        if (!needsServer && Arrays.equals(probe.redisKey(redisKey), redisKey)) {
            return Route.TRACKED;
        }
        warnUntracked.run();
        return Route.ORIGINAL;
    }

    /** The writer decides how loads are synchronized, unless Redis is unreachable or the entry may have a foreign format. */
    private Route chooseLoadRoute(Object key, byte[] redisKey) {
        return hasDatabaseCache || outages.isUnavailable(redisKey) ? chooseRoute(key) : Route.ORIGINAL;
    }

    /** Only the superclass recognises an entry in a foreign format. */
    private Route chooseAsyncRoute(Object key) {
        return hasDatabaseCache ? chooseRoute(key) : Route.ORIGINAL;
    }

    /** Some writers treat an asterisk in a key as a wildcard, and so evict keys that the superclass does not know. */
    private Route chooseEvictionRoute(Object key) {
        return convertKey(key).contains("*") ? Route.ORIGINAL : chooseRoute(key);
    }

    @Override
    @Nullable
    Object decode(byte[] redisKey, byte[] stored) {
        byte[] decoded = probe.decode(redisKey, stored);
        if (decoded == null) {
            needsServer = true;
            return null;
        }
        return super.decode(redisKey, decoded);
    }

    /** Always uses the blocking methods, since many custom writers do not implement the asynchronous ones. */
    @Override
    boolean mayBlock() {
        return true;
    }

    @Override
    boolean removeOnce(byte[] redisKey) {
        new PinnedKeyCache(this, redisKey).evictPinnedKey();
        return false; // the writer does not report whether the key existed
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        if (chooseRoute(key) == Route.TRACKED) {
            return super.lookup(key);
        }
        ValueWrapper found = original.get(key);
        return found == null ? null : toStoreValue(found.get());
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper cached = get(key);
        if (cached != null) {
            return (T) cached.get();
        }
        byte[] redisKey = redisKeyOf(key);
        T value = chooseLoadRoute(key, redisKey) == Route.TRACKED ? super.get(key, loader) : original.get(key, loader);
        evictNear(redisKey);
        return value;
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        if (chooseAsyncRoute(key) == Route.TRACKED) {
            return super.retrieve(key);
        }
        return outages.tryBypassRead(redisKeyOf(key))
                ? CompletableFuture.completedFuture(null)
                : original.retrieve(key);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        if (chooseAsyncRoute(key) == Route.TRACKED) {
            return super.retrieve(key, loader);
        }
        return outages.tryBypassRead(redisKeyOf(key)) ? loader.get() : original.retrieve(key, loader);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        applyChange(chooseRoute(key), () -> original.put(key, value), () -> super.put(key, value));
    }

    @Override
    public void evict(Object key) {
        applyChange(chooseEvictionRoute(key), () -> original.evict(key), () -> super.evict(key));
    }

    @Override
    public boolean evictIfPresent(Object key) {
        if (chooseEvictionRoute(key) == Route.TRACKED) {
            return evictBlocking(redisKeyOf(key), CacheCommand.blocking(() -> original.evictIfPresent(key)));
        }
        boolean existed = original.evictIfPresent(key);
        evictAllNear(scope());
        return existed;
    }

    @Override
    public void clear() {
        applyChange(chooseRoute("*"), original::clear, super::clear);
    }

    @Override
    public boolean invalidate() {
        boolean deferUntilReachable = chooseRoute("*") == Route.TRACKED && outages.isUnavailable(redisKeyOf("*"));
        applyChange(deferUntilReachable ? Route.TRACKED : Route.ORIGINAL, original::invalidate, super::invalidate);
        return false;
    }

    /** A change of the original cache may affect unknown keys, so it drops all near-cache entries under this thread's key prefix. */
    private void applyChange(Route route, Runnable direct, Runnable tracked) {
        if (route == Route.ORIGINAL) {
            direct.run();
            evictAllNear(scope());
        } else {
            tracked.run();
        }
    }
}
