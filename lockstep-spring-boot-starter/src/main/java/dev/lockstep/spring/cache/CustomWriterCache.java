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
 * <p>The superclass tracks near (in-process) cache entries and outages by Redis key. A {@link WriterProbe} runs the writer against a stub
 * connection to see which key it uses. If the writer changes the key, or needs further commands, the call is <em>untracked</em> and goes to
 * Spring's original cache.
 */
final class CustomWriterCache extends LockstepCache {

    private final RedisCache original;
    private final WriterProbe probe;
    /** Tracks unreachable shards. Reads of their keys count as misses, and changed keys are deleted once the shard is back. */
    private final OutageTracker outages;
    /** Called for each untracked call, to warn that the configured features do not apply. */
    private final Runnable warnUntracked;
    /** Whether a database cache (lockstep-readthrough) has the same name, and may store entries in its own format at these keys. */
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

    private boolean isUntracked(Object key) {
        byte[] redisKey = redisKeyOf(key);
        if (!needsServer && Arrays.equals(probe.redisKey(redisKey), redisKey)) {
            return false;
        }
        warnUntracked.run();
        return true;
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
        // This cache evicts redisKey through the writer, and ignores the key that it is given.
        new PinnedKeyCache(this, redisKey).evict("");
        return false; // the writer does not report whether the key existed
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        if (!isUntracked(key)) {
            return super.lookup(key);
        }
        ValueWrapper found = original.get(key);
        return found == null ? null : toStoreValue(found.get());
    }

    /**
     * The writer decides how loads are synchronized, unless Redis is unreachable, or the key may hold an entry in a database cache's
     * format.
     */
    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper cached = get(key);
        if (cached != null) {
            return (T) cached.get();
        }
        byte[] redisKey = redisKeyOf(key);
        T value = (hasDatabaseCache || outages.isUnavailable(redisKey)) && !isUntracked(key)
                ? super.get(key, loader)
                : original.get(key, loader);
        evictNear(redisKey);
        return value;
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        if (hasDatabaseCache && !isUntracked(key)) {
            return super.retrieve(key);
        }
        return outages.tryBypassRead(redisKeyOf(key))
                ? CompletableFuture.completedFuture(null)
                : original.retrieve(key);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        if (hasDatabaseCache && !isUntracked(key)) {
            return super.retrieve(key, loader);
        }
        return outages.tryBypassRead(redisKeyOf(key)) ? loader.get() : original.retrieve(key, loader);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        applyChange(isUntracked(key), () -> original.put(key, value), () -> super.put(key, value));
    }

    @Override
    public void evict(Object key) {
        applyChange(mayEvictOthers(key), () -> original.evict(key), () -> super.evict(key));
    }

    @Override
    public boolean evictIfPresent(Object key) {
        boolean[] removed = {false};
        byte[] redisKey = redisKeyOf(key);
        Runnable eviction = () -> removed[0] = original.evictIfPresent(key);
        applyChange(mayEvictOthers(key), eviction, () -> outages.write(scope(), redisKey, eviction));
        evictNear(redisKey);
        return removed[0];
    }

    /** Whether evicting this key may affect other Redis keys. Some writers treat an asterisk in a key as a wildcard. */
    private boolean mayEvictOthers(Object key) {
        return convertKey(key).contains("*") || isUntracked(key);
    }

    @Override
    public void clear() {
        applyChange(isUntracked("*"), original::clear, super::clear);
    }

    @Override
    public boolean invalidate() {
        applyChange(
                isUntracked("*") || !outages.isUnavailable(redisKeyOf("*")), original::invalidate, super::invalidate);
        return false;
    }

    /**
     * Runs a change either directly on Spring's original cache, or with outage tracking. A direct change may affect unknown keys, so it
     * drops all near-cache entries under this thread's key prefix (the "scope").
     */
    private void applyChange(boolean isDirect, Runnable direct, Runnable tracked) {
        if (isDirect) {
            direct.run();
            evictAllNear(scope());
        } else {
            tracked.run();
        }
    }
}
