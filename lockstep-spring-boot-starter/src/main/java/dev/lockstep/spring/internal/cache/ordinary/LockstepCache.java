package dev.lockstep.spring.internal.cache.ordinary;

import dev.lockstep.client.RefusedException;
import dev.lockstep.client.Session;
import dev.lockstep.client.Tracked;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.CallPath;
import dev.lockstep.spring.internal.cache.common.DeferredEvictions;
import dev.lockstep.spring.internal.cache.common.Expiries;
import dev.lockstep.spring.internal.cache.common.ValueLoaders;
import dev.lockstep.spring.internal.cache.ordinary.OutageState.Operation;
import dev.lockstep.spring.internal.cache.ordinary.WriterParts.ClearStrategy;
import dev.lockstep.spring.internal.connection.CacheWrite;
import dev.lockstep.spring.internal.connection.FactoryClient;
import dev.lockstep.topology.internal.Causes;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.dao.InvalidDataAccessApiUsageException;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheWriter;

/**
 * A {@code RedisCache} that tolerates Redis outages, and stores the same bytes as Spring's. A read tries this JVM's unacknowledged
 * asynchronous writes ({@code pendingChanges}), then the near cache, then Redis. Calls to Redis go through {@code outages}, which turns
 * reads into misses and defers writes while a shard is unreachable.
 *
 * <p>With {@code sync = true}, Spring passes a loader. One caller then gets the <em>ticket</em> to load for all. A write of the key in this
 * JVM <em>supersedes</em> that load, whose value must then not stay in Redis.
 *
 * <p>Prefix and key conversion may depend on the calling thread, so each call computes its Redis key before it defers any work.
 */
public sealed class LockstepCache extends RedisCache implements DeferredEvictions permits CustomWriterCache {

    /**
     * A cache writer with its connection factory and statistics, and the other state that its caches share.
     *
     * @param databaseOwners the caches that may clear their whole Redis database
     */
    public record Context(
            LockstepConnectionFactory factory,
            RedisCacheWriter writer,
            CacheStatisticsCollector statistics,
            ClearStrategy clearStrategy,
            OutageTracker outages,
            SharedLoads loads,
            EntryWrites writes,
            CacheNames databaseOwners) {}

    private static final CompletableFuture<@Nullable Void> DONE = CompletableFuture.completedFuture(null);

    private final Context context;
    private final OutageTracker outages;
    private final PendingClears pendingClears;
    private final boolean ownsDatabase;
    private final @Nullable NearValues near;
    private final RecentMisses recentMisses = new RecentMisses();
    private final PendingChanges pendingChanges = new PendingChanges();

    public LockstepCache(
            String cacheName, RedisCacheConfiguration configuration, Context context, @Nullable NearValues near) {
        super(cacheName, context.writer(), configuration);
        this.context = context;
        this.outages = context.outages();
        this.pendingClears = outages.pendingClears();
        this.ownsDatabase = context.databaseOwners().covers(cacheName);
        this.near = near;
    }

    public byte[] redisKeyOf(Object key) {
        return serializeCacheKey(createCacheKey(key));
    }

    /** The entries under the calling thread's prefix. */
    public CacheScope scope() {
        String pattern = createCacheKey("*");
        boolean isClearable = ownsDatabase || !pattern.equals("*");
        return new CacheScope(this, CacheScope.textOf(serializeCacheKey(pattern)), isClearable);
    }

    /** Treats a load claim as a miss: the key {@code KEY~load} may be both the claim of KEY and an entry. */
    @Override
    protected @Nullable Object deserializeCacheValue(byte[] value) {
        return LoadClaims.isClaim(value) ? null : super.deserializeCacheValue(value);
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        byte[] redisKey = redisKeyOf(key);
        return CacheCommand.resultOf(find(
                redisKey,
                this::scope,
                stored -> stored,
                session -> CacheCommand.blocking(() -> readFromRedis(key, redisKey, session))));
    }

    /** Serves all reads; null is a miss. {@code toResult} turns a value from this JVM into what {@code fromRedis} would return. */
    private <T> CompletableFuture<@Nullable T> find(
            byte[] redisKey,
            Supplier<CacheScope> scope,
            Function<@Nullable Object, @Nullable T> toResult,
            Function<@Nullable Session, CacheCommand<T>> fromRedis) {
        PendingChanges.Change change = pendingChanges.find(redisKey);
        Session session = near == null ? null : context.factory().session();
        Tracked<NearValue> nearHit = change != null || near == null || pendingClears.coversKey(redisKey)
                ? null
                : near.find(redisKey, session);
        CompletableFuture<@Nullable T> result;
        if (change != null) {
            result = CompletableFuture.completedFuture(toResult.apply(countAndDecode(redisKey, change.value())));
        } else if (nearHit != null) {
            result = CompletableFuture.completedFuture(toResult.apply(countAndDecode(redisKey, nearHit.value())));
        } else {
            result = outages.read(redisKey, fromRedis.apply(session));
        }
        return result.thenApply(found -> {
            if (found == null) {
                recentMisses.add(redisKey); // so that put() can recognize the fill
                outages.onMiss(scope, redisKey);
            }
            return found;
        });
    }

    private @Nullable Object readFromRedis(Object key, byte[] redisKey, @Nullable Session session) {
        if (near == null) {
            return super.lookup(key);
        }
        NearValue found;
        try {
            found = near.read(redisKey);
        } catch (RuntimeException e) {
            throw translated(e);
        }
        // Read again if the value may predate a write that this request's session has seen.
        return near.isFreshFor(redisKey, session) ? countAndDecode(redisKey, found) : super.lookup(key);
    }

    RuntimeException translated(RuntimeException failure) {
        RuntimeException springException = context.factory().translateExceptionIfPossible(failure);
        return springException == null ? failure : springException;
    }

    /** Updates the statistics as Spring's writer does for a read. */
    private @Nullable Object countAndDecode(byte[] redisKey, @Nullable NearValue found) {
        context.statistics().incGets(getName());
        if (found == null) {
            context.statistics().incMisses(getName());
            return null;
        }
        context.statistics().incHits(getName());
        return found.deserialize(stored -> decode(redisKey, stored));
    }

    /** Decodes a value that was read without the writer. */
    @Nullable
    Object decode(byte[] redisKey, byte[] stored) {
        return deserializeCacheValue(stored);
    }

    public boolean hasNearCache() {
        return near != null;
    }

    /** Whether this thread may block. An event loop may not, since it may serve the connections to Redis. */
    boolean mayBlock() {
        return !FactoryClient.isEventLoop();
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        byte[] redisKey = redisKeyOf(key);
        CacheScope scope = scope();
        CompletableFuture<@Nullable ValueWrapper> result = find(
                redisKey,
                () -> scope,
                this::toValueWrapper,
                session -> CacheCommand.async(() -> readFromRedisAsync(key, redisKey, session)));
        return leaveThreadOnMiss(result);
    }

    /** After a miss the caller loads the value, which must not block an I/O thread. */
    static CompletableFuture<ValueWrapper> leaveThreadOnMiss(CompletableFuture<@Nullable ValueWrapper> result) {
        return result.thenCompose(found -> found == null
                ? CompletableFuture.supplyAsync(() -> null, CacheCommand.BLOCKING_THREADS)
                : CompletableFuture.completedFuture(found));
    }

    private CompletableFuture<@Nullable ValueWrapper> readFromRedisAsync(
            Object key, byte[] redisKey, @Nullable Session session) {
        if (near == null) {
            return super.retrieve(key);
        }
        return near.readAsync(redisKey)
                .thenCompose(found -> near.isFreshFor(redisKey, session)
                        ? CompletableFuture.completedFuture(toValueWrapper(countAndDecode(redisKey, found)))
                        : getCacheWriter()
                                .retrieve(getName(), redisKey)
                                .thenApply(
                                        bytes -> bytes == null ? null : toValueWrapper(deserializeCacheValue(bytes))))
                .toCompletableFuture();
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper cached = get(key);
        if (cached != null) {
            return (T) cached.get();
        }
        byte[] redisKey = redisKeyOf(key);
        if (context.loads().isLoadingOnCurrentThread(redisKey)) {
            return ValueLoaders.call(key, loader); // the enclosing load stores its own value
        }
        CacheScope scope = scope();
        SharedLoads.LoadTicket ticket = SharedLoads.await(acquire(redisKey, new CallPath()));
        if (ticket.sharedValue() != null) {
            return (T) decodeLoaded(ticket.sharedValue());
        }
        byte[] loaded = null;
        try {
            T value = ticket.runLoader(() -> ValueLoaders.call(key, loader));
            byte[] bytes = encode(value);
            Duration ttl = Expiries.ofSynchronizedLoad(this, key, value);
            CacheCommand.resultOf(fill(ticket, scope, redisKey, bytes, ttl, /* blocking= */ true));
            loaded = bytes;
            return value;
        } finally {
            ticket.complete(loaded); // hands the value to the waiting callers; after a failure, they load themselves
        }
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        byte[] redisKey = redisKeyOf(key);
        if (context.loads().isLoadingOnCurrentThread(redisKey)) {
            return loader.get();
        }
        CompletableFuture<ValueWrapper> lookup = retrieve(key);
        // A near hit returns here, which saves it the cost of capturing the stack in a CallPath.
        if (lookup.isDone() && !lookup.isCompletedExceptionally() && lookup.join() != null) {
            return CompletableFuture.completedFuture((T) lookup.join().get());
        }
        CallPath path = new CallPath();
        // A caller that cancels after a timeout may retry, and must then not wait for its own first load.
        CompletableFuture<@Nullable Void> cancelled = new CompletableFuture<>();
        CompletableFuture<T> result = lookup.thenCompose(cached -> cached != null
                ? CompletableFuture.completedFuture((T) cached.get())
                : acquireTicket(key, redisKey, path)
                        .thenComposeAsync(
                                ticket -> {
                                    cancelled.thenRun(ticket::releaseWaiters);
                                    return load(key, redisKey, ticket, loader);
                                },
                                CacheCommand.BLOCKING_THREADS));
        result.whenComplete((value, failure) -> {
            if (result.isCancelled()) {
                cancelled.complete(null);
            }
        });
        return result;
    }

    @SuppressWarnings("unchecked")
    private <T> CompletableFuture<T> load(
            Object key, byte[] redisKey, SharedLoads.LoadTicket ticket, Supplier<CompletableFuture<T>> loader) {
        if (ticket.sharedValue() != null) {
            return CompletableFuture.completedFuture((T) decodeLoaded(ticket.sharedValue()));
        }
        CompletableFuture<T> loading;
        try {
            loading = ticket.runLoader(loader);
        } catch (RuntimeException | Error e) {
            loading = CompletableFuture.failedFuture(e);
        }
        return loading.thenCompose(value -> {
                    byte[] bytes = encode(value);
                    if (!stillMapsTo(key, redisKey)) {
                        // The load ended without the caller's context, so its value may be another tenant's.
                        return CompletableFuture.completedFuture(value);
                    }
                    Duration ttl = Expiries.of(this, key, preProcessCacheValue(value));
                    CompletableFuture<?> stored = fill(ticket, scope(), redisKey, bytes, ttl, /* blocking= */ false);
                    return stored.thenApply(done -> {
                        ticket.complete(bytes);
                        return value;
                    });
                })
                .whenComplete((value, failure) -> ticket.complete(null)); // frees the waiters if no value was shared
    }

    /** Stores the value of a synchronized load, unless this JVM changes the key meanwhile. */
    private CompletableFuture<@Nullable Void> fill(
            SharedLoads.LoadTicket ticket,
            CacheScope scope,
            byte[] redisKey,
            byte[] bytes,
            Duration ttl,
            boolean blocking) {
        recentMisses.consume(redisKey, /* keep= */ false);
        Operation operation = blocking ? Operation.FILL : Operation.UPDATE;
        // The ticket is checked again after the put, which may have overwritten a change made in between.
        CompletableFuture<?> stored = ticket.isSuperseded() || outages.trySkipFill(scope, redisKey, bytes, mayBlock())
                ? DONE
                : outages.write(operation, scope, redisKey, putCommand(redisKey, bytes, ttl, blocking))
                        .thenCompose(done -> ticket.isSuperseded()
                                ? outages.write(operation, scope, redisKey, deleteCommand(redisKey, blocking))
                                : CompletableFuture.completedFuture(null));
        return stored.thenRun(() -> evictNear(redisKey)); // the near cache may have kept the miss
    }

    /** Gets the right to load, or another caller's value. A load without the caller's key prefix is neither cached nor shared. */
    private CompletableFuture<SharedLoads.LoadTicket> acquireTicket(Object key, byte[] redisKey, CallPath path) {
        return stillMapsTo(key, redisKey)
                ? acquire(redisKey, path)
                : CompletableFuture.completedFuture(context.loads().unshared(redisKey));
    }

    private CompletableFuture<SharedLoads.LoadTicket> acquire(byte[] redisKey, CallPath path) {
        boolean localOnly = outages.isUnavailable(redisKey);
        return context.loads().acquire(redisKey, path.id(), stored -> !LoadClaims.isClaim(stored), localOnly);
    }

    private boolean stillMapsTo(Object key, byte[] redisKey) {
        try {
            return Arrays.equals(redisKeyOf(key), redisKey);
        } catch (RuntimeException e) {
            return false; // the prefix needs a context that this thread lacks
        }
    }

    private @Nullable Object decodeLoaded(byte[] bytes) {
        return fromStoreValue(super.deserializeCacheValue(bytes));
    }

    private byte[] encode(@Nullable Object value) {
        Object stored = preProcessCacheValue(value);
        if (stored == null) {
            throw new IllegalArgumentException("Cache '" + getName()
                    + "' does not allow 'null' values: exclude them with @Cacheable(unless = \"#result == null\"),"
                    + " or allow them with spring.cache.redis.cache-null-values");
        }
        return serializeCacheValue(stored);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        byte[] redisKey = redisKeyOf(key);
        byte[] bytes = encode(value);
        supersede(redisKey);
        boolean followsMiss = recentMisses.consume(redisKey, /* keep= */ outages.isUnavailable(redisKey));
        CacheScope scope = scope();
        boolean blocking = mayBlock();
        if (followsMiss && outages.trySkipFill(scope, redisKey, bytes, blocking)) {
            evictNear(redisKey);
            return;
        }
        // A replica may have answered the miss while the primary is down. As a fill, the put then waits only briefly.
        boolean isFill = followsMiss && blocking && context.factory().readsFromReplicas();
        CacheCommand<Void> put = putCommand(redisKey, bytes, Expiries.of(this, key, value), blocking);
        Operation operation = isFill ? Operation.FILL : Operation.UPDATE;
        awaitOrRemember(redisKey, bytes, blocking, outages.write(operation, scope, redisKey, bytes, put));
    }

    private void supersede(byte[] redisKey) {
        context.loads().supersede(redisKey);
        pendingChanges.supersede(redisKey);
    }

    /**
     * Makes this JVM's next read see a write: awaits a blocking write, and remembers an asynchronous one until Redis acknowledges it.
     *
     * @param bytes null for an eviction
     */
    private <T> void awaitOrRemember(
            byte[] redisKey, byte @Nullable [] bytes, boolean blocking, CompletableFuture<@Nullable T> write) {
        if (blocking) {
            CacheCommand.resultOf(write);
        } else if (near != null || context.factory().readsFromReplicas()) { // otherwise reads queue behind the write
            NearValue value = bytes == null ? null : new NearValue(bytes);
            pendingChanges.add(redisKey, new PendingChanges.Change(value, write.thenRun(() -> evictNear(redisKey))));
        }
        evictNear(redisKey);
    }

    private CacheCommand<Void> putCommand(byte[] redisKey, byte[] bytes, Duration ttl, boolean blocking) {
        CacheCommand<Void> command = blocking
                ? CacheCommand.running(() -> getCacheWriter().put(getName(), redisKey, bytes, ttl))
                : CacheCommand.async(() -> getCacheWriter().store(getName(), redisKey, bytes, ttl));
        CacheCommand<Void> put = context.writes().put(redisKey, command, deleteCommand(redisKey, blocking));
        // A write that only lacks the replicas' confirmation may count as stored.
        CacheCommand<Void> tolerant = timeout -> put.send(timeout)
                .exceptionallyCompose(failure ->
                        outages.tryIgnoreUnconfirmed(failure) ? DONE : CompletableFuture.failedFuture(failure));
        return pendingClears.sparedByClears(redisKey, tolerant, /* isStored= */ done -> true);
    }

    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        if (value == null && !isAllowNullValues()) {
            return get(key);
        }
        byte[] redisKey = redisKeyOf(key);
        byte[] bytes = encode(value);
        Duration ttl = Expiries.of(this, key, value);
        // The CacheWrite gets no key to delete, since a failover that loses this put brings back no old value.
        CacheCommand<byte[]> command = CacheCommand.blocking(
                () -> CacheWrite.of(null).call(() -> getCacheWriter().putIfAbsent(getName(), redisKey, bytes, ttl)));
        CacheCommand<byte[]> put = pendingClears.sparedByClears(redisKey, command, /* isStored= */ Objects::isNull);
        boolean isBeingCleared = pendingClears.coversKey(redisKey);
        byte[] existing = CacheCommand.resultOf(put.send(null));
        if (existing != null && (isBeingCleared || LoadClaims.isClaim(existing))) { // both count as absent
            CacheCommand.resultOf(deleteCommand(redisKey, /* blocking= */ true).send(null));
            existing = CacheCommand.resultOf(put.send(null));
        }
        evictNear(redisKey);
        return existing == null ? null : new SimpleValueWrapper(fromStoreValue(deserializeCacheValue(existing)));
    }

    @Override
    public void evict(Object key) {
        evict(scope(), redisKeyOf(key));
    }

    private void evict(CacheScope scope, byte[] redisKey) {
        supersede(redisKey);
        boolean blocking = mayBlock();
        CacheCommand<Boolean> deletion = deleteCommand(redisKey, blocking);
        awaitOrRemember(redisKey, null, blocking, outages.write(Operation.UPDATE, scope, redisKey, deletion));
    }

    @Override
    public Runnable prepareEviction(@Nullable Object key) {
        return new Eviction(scope(), key == null ? null : CacheScope.textOf(redisKeyOf(key)));
    }

    private record Eviction(CacheScope scope, @Nullable String redisKey) implements Runnable {
        @Override
        public void run() {
            if (redisKey == null) {
                scope.cache().clear(scope);
            } else {
                scope.cache().evict(scope, redisKey.getBytes(StandardCharsets.ISO_8859_1));
            }
        }
    }

    @Override
    public boolean evictIfPresent(Object key) {
        byte[] redisKey = redisKeyOf(key);
        supersede(redisKey);
        try {
            return evictBlocking(redisKey, deleteCommand(redisKey, /* blocking= */ true));
        } catch (RuntimeException e) {
            throwUnlessRefusedOnEventLoop(e);
            evict(key);
            return false;
        }
    }

    /** The client refuses to block the event loop that serves its connection. The callers then fall back to an asynchronous change. */
    private void throwUnlessRefusedOnEventLoop(RuntimeException failure) {
        if (mayBlock() || Causes.find(failure, RefusedException.class) == null) {
            throw failure;
        }
    }

    /** Runs a blocking removal, and returns whether the entry is known to have existed. */
    boolean evictBlocking(byte[] redisKey, CacheCommand<Boolean> removal) {
        Boolean existed = CacheCommand.resultOf(outages.write(Operation.UPDATE, scope(), redisKey, removal));
        evictNear(redisKey);
        return Boolean.TRUE.equals(existed);
    }

    /** The command that deletes an entry in Redis. Its result says whether it existed. */
    CacheCommand<Boolean> deleteCommand(byte[] redisKey, boolean blocking) {
        CacheCommand<Boolean> deletion = context.writes().deletion(redisKey, blocking);
        return timeout -> {
            context.statistics().incDeletes(getName());
            return deletion.send(timeout);
        };
    }

    @Override
    public void clear() {
        clear(scope());
    }

    private void clear(CacheScope scope) {
        requirePrefix(scope.patternBytes());
        supersedeAll(scope);
        if (mayBlock()) {
            removeEntries(scope);
        } else {
            pendingClears.checkCapacity(scope);
            pendingClears.add(scope); // clears in the background
        }
    }

    @Override
    public void clear(String keyPattern) {
        requirePrefix(redisKeyOf(keyPattern));
        supersedeAll(scope());
        CacheCommand<Void> clear = CacheCommand.running(() -> super.clear(keyPattern));
        CacheCommand.resultOf(context.writes().eviction(/* key= */ null, clear).send(null));
        evictAllNear(scope());
    }

    @Override
    public boolean invalidate() {
        CacheScope scope = scope();
        requirePrefix(scope.patternBytes());
        supersedeAll(scope);
        try {
            removeEntries(scope);
        } catch (RuntimeException e) {
            throwUnlessRefusedOnEventLoop(e);
            clear(scope);
        }
        return false; // it is not known whether there were entries
    }

    /** Rejects a pattern that matches all keys, unless the application has declared that they are this cache's. */
    void requirePrefix(byte[] pattern) {
        if (!ownsDatabase && CacheScope.textOf(pattern).chars().allMatch(c -> c == '*')) {
            throw new InvalidDataAccessApiUsageException("Cannot clear the cache '" + getName()
                    + "': it has no key prefix, so that would delete all keys of the Redis database, such as sessions."
                    + " Give it a prefix, by removing spring.cache.redis.use-key-prefix=false or disableKeyPrefix(). If"
                    + " the database holds only this cache, set lockstep.caching.clear-whole-database=" + getName());
        }
    }

    private void supersedeAll(CacheScope scope) {
        context.loads().supersedeAll(scope);
        pendingChanges.supersedeAll();
    }

    private void removeEntries(CacheScope scope) {
        outages.clear(scope);
        evictAllNear(scope);
    }

    void evictAllNear(CacheScope scope) {
        if (near != null) {
            near.evictPrefix(scope.prefix().getBytes(StandardCharsets.ISO_8859_1));
        }
    }

    public ScopeRemover removerOf(CacheScope scope) {
        return new ScopeRemover(scope, context);
    }

    /** Drops a key that this JVM has changed, without waiting for the invalidation. */
    void evictNear(byte[] redisKey) {
        if (near != null) {
            near.evict(redisKey);
        }
    }
}
