package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.spring.internal.cache.common.PinnedKeyCache;
import dev.lockstep.spring.internal.cache.common.ValueLoaders;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Operation;
import dev.lockstep.spring.internal.connection.WriterProbe;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.util.function.SingletonSupplier;

/**
 * A {@link LockstepCache} for an application's custom RedisCacheWriter, which performs all writes and decodes all values.
 *
 * <p>The near cache and the outage tracker go by Redis keys, but such a writer may change a key, for example to add a tenant. So each call
 * first asks a {@link WriterProbe} which key the writer would use. If the key is unchanged, the call is <em>tracked</em>: the superclass
 * serves it. Any other call goes to Spring's original cache. It has no near cache, and survives an outage only if its key is known.
 */
public final class CustomWriterCache extends LockstepCache {

    private final RedisCache original;
    private final WriterProbe probe;
    private final OutageTracker outages;
    private final EntryWrites writes;
    /** Warns that the configured features do not apply to this cache. */
    private final Runnable warnUntracked;

    /** Set once the writer was seen to send more than a GET for a hit, for example to extend the expiry. No call is tracked after that. */
    private volatile boolean needsServer;

    public CustomWriterCache(RedisCache original, Context context, @Nullable NearValues near, Runnable warnUntracked) {
        super(original.getName(), original.getCacheConfiguration(), context, near);
        this.original = original;
        this.probe = new WriterProbe(context.writer(), context.factory(), original.getName());
        this.outages = context.outages();
        this.writes = context.writes();
        this.warnUntracked = warnUntracked;
    }

    /**
     * Where a call goes.
     *
     * @param storedKey the key that the writer uses in Redis; null if it does not read by GET
     * @param isTracked whether the superclass serves the call, instead of the original cache
     */
    @SuppressWarnings("ArrayRecordComponent")
    private record Route(byte @Nullable [] storedKey, boolean isTracked) {
        static final Route UNKNOWN_KEYS = new Route(null, false);
    }

    private Route routeOf(Object key) {
        byte[] redisKey = redisKeyOf(key);
        byte[] storedKey = probe.redisKey(redisKey);
        boolean isTracked = !needsServer && Arrays.equals(storedKey, redisKey);
        if (storedKey == null || (!isTracked && hasNearCache())) {
            warnUntracked.run();
        }
        return new Route(storedKey, isTracked);
    }

    /** Some writers treat an asterisk in a key as a wildcard, and so evict unknown keys. */
    private Route evictionRouteOf(Object key) {
        return convertKey(key).contains("*") ? Route.UNKNOWN_KEYS : routeOf(key);
    }

    @Override
    @Nullable
    Object decode(byte[] redisKey, byte[] stored) {
        byte[] decoded = probe.decode(redisKey, stored);
        if (decoded == null) { // the writer has sent a further command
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

    /** A blocking deletion goes through the writer, which does not report whether the key existed. */
    @Override
    CacheCommand<Boolean> deleteCommand(byte[] redisKey, boolean blocking) {
        if (!blocking) {
            return super.deleteCommand(redisKey, /* blocking= */ false);
        }
        return writes.eviction(redisKey, CacheCommand.blocking(() -> {
            new PinnedKeyCache(this, redisKey).evictPinnedKey();
            return false;
        }));
    }

    @Override
    void requirePrefix(byte[] pattern) {
        byte[] stored = probe.redisKey(pattern);
        if (stored != null) { // otherwise the writer has its own layout, such as a hash for each cache
            super.requirePrefix(stored);
        }
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        Route route = routeOf(key);
        if (route.isTracked) {
            return super.lookup(key);
        }
        ValueWrapper found = CacheCommand.resultOf(read(route, CacheCommand.blocking(() -> original.get(key))));
        return found == null ? null : toStoreValue(found.get());
    }

    private <T> CompletableFuture<@Nullable T> read(Route route, CacheCommand<T> command) {
        return route.storedKey == null ? command.send(null) : outages.read(route.storedKey, command);
    }

    /** The writer decides how loads are synchronized, unless Redis is unreachable. */
    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper cached = get(key);
        if (cached != null) {
            return (T) cached.get();
        }
        Route route = routeOf(key);
        boolean isUnavailable = route.storedKey != null && outages.isUnavailable(route.storedKey);
        if (route.isTracked && isUnavailable) {
            return super.get(key, loader);
        }
        T value = isUnavailable ? ValueLoaders.call(key, loader) : loadThroughWriter(key, loader);
        evictNear(redisKeyOf(key));
        return value;
    }

    @SuppressWarnings("unchecked")
    private <T> @Nullable T loadThroughWriter(Object key, Callable<T> loader) {
        AtomicReference<@Nullable ValueWrapper> loaded = new AtomicReference<>();
        try {
            return original.get(key, () -> {
                T value = loader.call();
                loaded.set(new SimpleValueWrapper(value));
                return value;
            });
        } catch (RuntimeException e) {
            ValueWrapper value = loaded.get();
            if (value == null || !OutageTracker.isOutage(e)) {
                throw e;
            }
            evict(key); // the load has succeeded, but an outage has failed the put
            return (T) value.get();
        }
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        Route route = routeOf(key);
        return leaveThreadOnMiss(read(route, CacheCommand.async(() -> original.retrieve(key))));
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        Route route = routeOf(key);
        if (route.storedKey != null && outages.tryBypassRead(route.storedKey)) {
            return loader.get();
        }
        // Spring's cache looks up, loads and stores in one call, of which only the lookup may time out. This future
        // settles who runs the loader: true if Spring's cache misses first, false if the lookup is given up first.
        CompletableFuture<Boolean> writerLoads = new CompletableFuture<>();
        Supplier<CompletableFuture<T>> loadOnce = SingletonSupplier.of(loader)::obtain;
        CompletableFuture<T> result = original.retrieve(
                key,
                () -> writerLoads.complete(true)
                        ? loadOnce.get()
                        : CompletableFuture.failedFuture(new CancellationException()));
        CacheScope scope = untrackedScope();
        CacheCommand<Object> missOrHit =
                CacheCommand.async(() -> writerLoads.applyToEither(result.thenApply(value -> true), done -> done));
        return read(route, missOrHit).thenCompose(answer -> {
            if (answer == null && writerLoads.complete(false)) { // Redis is unreachable, so load without the writer
                return CompletableFuture.completedFuture(loadOnce)
                        .thenComposeAsync(Supplier::get, CacheCommand.BLOCKING_THREADS);
            }
            // If an outage fails the put after the load, return the loaded value and evict the key instead.
            return result.exceptionallyCompose(failure -> writerLoads.isDone() && OutageTracker.isOutage(failure)
                    ? loadOnce.get().thenCompose(value -> delete(route, scope).thenApply(existed -> value))
                    : CompletableFuture.failedFuture(failure));
        });
    }

    /** Evicts without the writer, which may need the caller's thread. */
    private CompletableFuture<?> delete(Route route, CacheScope scope) {
        byte[] key = route.storedKey;
        return key == null
                ? CompletableFuture.completedFuture(false)
                : outages.write(Operation.UPDATE, scope, key, writes.deletion(key, /* blocking= */ false));
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        Route route = routeOf(key);
        if (route.isTracked) {
            super.put(key, value);
        } else {
            CacheCommand<Void> eviction =
                    writes.eviction(route.storedKey, CacheCommand.running(() -> original.evict(key)));
            change(route, writes.put(route.storedKey, CacheCommand.running(() -> original.put(key, value)), eviction));
        }
    }

    @Override
    public void evict(Object key) {
        Route route = evictionRouteOf(key);
        if (route.isTracked) {
            super.evict(key);
        } else {
            change(route, writes.eviction(route.storedKey, CacheCommand.running(() -> original.evict(key))));
        }
    }

    @Override
    public boolean evictIfPresent(Object key) {
        Route route = evictionRouteOf(key);
        CacheCommand<Boolean> eviction =
                writes.eviction(route.storedKey, CacheCommand.blocking(() -> original.evictIfPresent(key)));
        return route.isTracked
                ? evictBlocking(redisKeyOf(key), eviction)
                : Boolean.TRUE.equals(change(route, eviction));
    }

    @Override
    public void clear() {
        if (routeOf("*").isTracked) {
            super.clear();
        } else {
            clearOriginal(original::clear);
        }
    }

    @Override
    public boolean invalidate() {
        if (routeOf("*").isTracked && outages.isUnavailable(redisKeyOf("*"))) {
            return super.invalidate();
        }
        clearOriginal(original::invalidate);
        return false;
    }

    /** Fails during an outage. It cannot be deferred, since the writer may need the caller's thread, for example for its tenant. */
    private void clearOriginal(Runnable clear) {
        requirePrefix(redisKeyOf("*"));
        change(Route.UNKNOWN_KEYS, writes.eviction(/* key= */ null, CacheCommand.running(clear)));
    }

    /** Runs an untracked write. It may affect unknown keys, so this also drops all near-cache entries under this thread's key prefix. */
    private <T> @Nullable T change(Route route, CacheCommand<T> command) {
        CacheScope scope = untrackedScope();
        T result = CacheCommand.resultOf(
                route.storedKey == null
                        ? command.send(null)
                        : outages.write(Operation.UPDATE, scope, route.storedKey, command));
        evictAllNear(scope);
        return result;
    }

    private CacheScope untrackedScope() {
        return new CacheScope(this, scope().pattern(), /* isClearable= */ false);
    }
}
