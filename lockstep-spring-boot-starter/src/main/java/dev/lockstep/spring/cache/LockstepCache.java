package dev.lockstep.spring.cache;

import dev.lockstep.client.OutcomeUnknownException;
import dev.lockstep.client.Session;
import dev.lockstep.client.Tracked;
import dev.lockstep.spring.LockstepConnectionFactory;
import dev.lockstep.spring.cache.WriterParts.Clearing;
import dev.lockstep.spring.internal.DeferredEvictions;
import dev.lockstep.spring.internal.Expiries;
import dev.lockstep.spring.internal.PinnedKeyCache;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.core.NestedExceptionUtils;
import org.springframework.data.redis.cache.CacheStatisticsCollector;
import org.springframework.data.redis.cache.RedisCache;
import org.springframework.data.redis.cache.RedisCacheConfiguration;
import org.springframework.data.redis.cache.RedisCacheWriter;
import org.springframework.data.redis.connection.ReactiveRedisConnection;
import org.springframework.data.redis.connection.ReactiveRedisConnectionFactory;
import org.springframework.data.redis.connection.RedisConnection;
import reactor.core.publisher.Mono;

/**
 * An ordinary Spring cache, with the same bytes in Redis as Spring's own. It checks its near cache first, and bypasses Redis while that
 * cannot be reached. With {@code sync = true}, it loads a value once for all callers.
 *
 * <p>Prefix and key conversion may depend on the calling thread, so each call computes its Redis key before it defers any work.
 */
sealed class LockstepCache extends RedisCache implements DeferredEvictions permits CustomWriterCache {

    /**
     * What all caches have in common.
     *
     * @param factory the servers that the writer writes to
     * @param statistics where the writer counts
     */
    record Common(
            LockstepConnectionFactory factory,
            RedisCacheWriter writer,
            CacheStatisticsCollector statistics,
            Clearing clearing,
            Outages outages,
            SharedLoads loads) {}

    private static final CompletableFuture<Void> DONE = CompletableFuture.completedFuture(null);

    private static final long REPEATED_WITHIN = Duration.ofSeconds(1).toNanos();

    private final Common common;
    private final Outages outages;
    private final @Nullable NearValues near;
    private final boolean hasDatabaseCache;
    private final RecentMisses misses = new RecentMisses();
    private final PendingChanges pending = new PendingChanges();

    /**
     * @param near what is kept of it in this JVM; null if nothing is
     * @param hasDatabaseCache whether a database cache has the same name
     */
    LockstepCache(
            String name,
            RedisCacheConfiguration configuration,
            Common common,
            @Nullable NearValues near,
            boolean hasDatabaseCache) {
        super(name, common.writer(), configuration);
        this.common = common;
        this.outages = common.outages();
        this.near = near;
        this.hasDatabaseCache = hasDatabaseCache;
    }

    byte[] nameOf(Object key) {
        return serializeCacheKey(createCacheKey(key));
    }

    /** The entries under the calling thread's prefix. */
    CacheScope scope() {
        String pattern = createCacheKey("*");
        return new CacheScope(this, CacheScope.textOf(serializeCacheKey(pattern)), !pattern.equals("*"));
    }

    private boolean isOwnFormat(byte[] stored) {
        return !DatabaseEntries.isValueOrClaim(stored) && !(DatabaseEntries.mayBeTripwire(stored) && hasDatabaseCache);
    }

    /** An entry of a database cache is a miss. */
    @Override
    protected @Nullable Object deserializeCacheValue(byte[] value) {
        return isOwnFormat(value) ? super.deserializeCacheValue(value) : null;
    }

    @Override
    protected @Nullable Object lookup(Object key) {
        byte[] name = nameOf(key);
        Object found = find(key, name);
        if (found == null) {
            misses.add(name);
            noteIfWithoutPrimary(name);
        }
        return found;
    }

    private @Nullable Object find(Object key, byte[] name) {
        PendingChanges.Change change = pending.find(name);
        if (change != null) {
            return counted(name, change.value());
        }
        Session session = near == null ? null : common.factory().session();
        Tracked<NearValue> there = near == null ? null : near.find(name, session);
        return there != null ? counted(name, there.value()) : outages.read(name, () -> ask(key, name, session));
    }

    private void noteIfWithoutPrimary(byte[] missed) {
        if (outages.lacksPrimary(missed)) {
            outages.missedWithoutPrimary(scope(), missed);
        }
    }

    private @Nullable Object ask(Object key, byte[] name, @Nullable Session session) {
        if (near == null) {
            return super.lookup(key);
        }
        NearValue found;
        try {
            found = near.read(name);
        } catch (RuntimeException e) {
            throw translated(e);
        }
        return near.mayShow(name, session) ? counted(name, found) : super.lookup(key);
    }

    private RuntimeException translated(RuntimeException failure) {
        RuntimeException known = common.factory().translateExceptionIfPossible(failure);
        return known == null ? failure : known;
    }

    /** Updates the statistics as Spring's writer does for a read. */
    private @Nullable Object counted(byte[] name, @Nullable NearValue found) {
        common.statistics().incGets(getName());
        if (found == null) {
            common.statistics().incMisses(getName());
            return null;
        }
        common.statistics().incHits(getName());
        return found.object(stored -> decode(name, stored));
    }

    /** Decodes a value that was read without the writer. */
    @Nullable
    Object decode(byte[] name, byte[] stored) {
        return deserializeCacheValue(stored);
    }

    boolean hasNearCache() {
        return near != null;
    }

    boolean mayBlock() {
        return BlockingThreads.here();
    }

    @Override
    public CompletableFuture<ValueWrapper> retrieve(Object key) {
        byte[] name = nameOf(key);
        CacheScope scopeInOutage = outages.lacksPrimary(name) ? scope() : null;
        return findLater(key, name).whenComplete((found, failure) -> {
            if (found == null && failure == null) {
                misses.add(name);
                if (scopeInOutage != null) {
                    outages.missedWithoutPrimary(scopeInOutage, name);
                }
            }
        });
    }

    private CompletableFuture<ValueWrapper> findLater(Object key, byte[] name) {
        PendingChanges.Change change = pending.find(name);
        if (change != null) {
            return outages.readLater(
                    name, CompletableFuture.completedFuture(toValueWrapper(counted(name, change.value()))));
        }
        Session session = near == null ? null : common.factory().session();
        Tracked<NearValue> there = near == null ? null : near.find(name, session);
        if (there != null) {
            return CompletableFuture.completedFuture(toValueWrapper(counted(name, there.value())));
        }
        if (outages.bypasses(name)) {
            return CompletableFuture.completedFuture(null);
        }
        return outages.readLater(name, askLater(key, name, session));
    }

    private CompletableFuture<@Nullable ValueWrapper> askLater(Object key, byte[] name, @Nullable Session session) {
        if (near == null) {
            return super.retrieve(key);
        }
        return near.readLater(name)
                .thenCompose(found -> near.mayShow(name, session)
                        ? CompletableFuture.completedFuture(toValueWrapper(counted(name, found)))
                        : getCacheWriter()
                                .retrieve(getName(), name)
                                .thenApply(
                                        bytes -> bytes == null ? null : toValueWrapper(deserializeCacheValue(bytes))))
                .toCompletableFuture();
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ValueWrapper known = get(key);
        if (known != null) {
            return (T) known.get();
        }
        byte[] name = nameOf(key);
        CacheScope scope = scope();
        SharedLoads.Turn turn =
                await(common.loads().turn(name, this::isOwnFormat, outages.isAway(name), Thread.currentThread()));
        if (turn.brought() != null) {
            return (T) valueOf(turn.brought());
        }
        byte[] loaded = null;
        try {
            T value = loadCacheValue(key, loader);
            byte[] bytes = bytesOf(value);
            Duration life = Expiries.ofSynchronizedLoad(this, key, value);
            misses.take(name, false);
            if (!turn.isOvertaken() && !skipsFill(name, bytes)) {
                outages.fill(scope, name, () -> {
                    store(name, bytes, life);
                    if (turn.isOvertaken()) {
                        remove(name);
                    }
                });
            }
            forget(name); // the near cache may have kept the miss
            loaded = bytes;
            return value;
        } finally {
            turn.end(loaded);
        }
    }

    private static SharedLoads.Turn await(CompletableFuture<SharedLoads.Turn> turn) {
        try {
            return turn.get();
        } catch (InterruptedException e) {
            turn.thenAccept(late -> late.end(null));
            Thread.currentThread().interrupt();
            throw new IllegalStateException("Interrupted while another one loaded the value", e);
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
    }

    @Override
    @SuppressWarnings("unchecked")
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        byte[] name = nameOf(key);
        return retrieve(key)
                .thenCompose(known -> known != null
                        ? CompletableFuture.completedFuture((T) known.get())
                        : turnLater(key, name)
                                .thenComposeAsync(turn -> load(key, name, turn, loader), BlockingThreads.LATER));
    }

    @SuppressWarnings("unchecked")
    private <T> CompletableFuture<T> load(
            Object key, byte[] name, SharedLoads.Turn turn, Supplier<CompletableFuture<T>> loader) {
        if (turn.brought() != null) {
            return CompletableFuture.completedFuture((T) valueOf(turn.brought()));
        }
        CompletableFuture<T> loading;
        try {
            loading = loader.get();
        } catch (RuntimeException | Error e) {
            loading = CompletableFuture.failedFuture(e);
        }
        return loading.thenCompose(value -> {
                    byte[] bytes = bytesOf(value);
                    if (!isNameOf(key, name)) {
                        // The load ended without the caller's context, so its value may be another tenant's.
                        return CompletableFuture.completedFuture(value);
                    }
                    CacheScope scope = scope();
                    misses.take(name, false);
                    return (turn.isOvertaken() || skipsFill(name, bytes)
                                    ? DONE
                                    : writeLater(key, name, preProcessCacheValue(value), bytes))
                            .thenCompose(done -> turn.isOvertaken()
                                    ? outages.writeLater(scope, name, () -> removeLater(name))
                                    : DONE)
                            .thenApply(done -> {
                                turn.end(bytes);
                                return value;
                            });
                })
                .whenComplete((value, failure) -> turn.end(null)); // unless it has shared a value
    }

    /** A load without the caller's context will not be cached, so no other caller should wait for it. */
    private CompletableFuture<SharedLoads.Turn> turnLater(Object key, byte[] name) {
        return isNameOf(key, name)
                ? common.loads().turn(name, this::isOwnFormat, outages.isAway(name), null)
                : CompletableFuture.completedFuture(common.loads().unshared(name));
    }

    private boolean isNameOf(Object key, byte[] name) {
        try {
            return Arrays.equals(nameOf(key), name);
        } catch (RuntimeException e) {
            return false; // the prefix needs a context that this thread lacks
        }
    }

    private @Nullable Object valueOf(byte[] bytes) {
        return fromStoreValue(super.deserializeCacheValue(bytes));
    }

    private byte[] bytesOf(@Nullable Object value) {
        Object stored = preProcessCacheValue(value);
        if (stored == null) {
            throw new IllegalArgumentException(
                    "Cache '" + getName() + "' does not allow 'null' values: leave them out by"
                            + " @Cacheable(unless = \"#result == null\"), or allow them by spring.cache.redis.cache-null-values");
        }
        return serializeCacheValue(stored);
    }

    @Override
    public void put(Object key, @Nullable Object value) {
        byte[] name = nameOf(key);
        byte[] bytes = bytesOf(value);
        supersede(name);
        boolean loaded = misses.take(name, outages.isAway(name));
        if (loaded && skipsFill(name, bytes)) {
            forget(name);
            return;
        }
        if (mayBlock()) {
            Duration life = Expiries.of(this, key, value);
            // A replica's miss does not show that there is a primary.
            if (loaded && common.factory().readsFromReplicas()) {
                outages.fill(scope(), name, () -> store(name, bytes, life));
            } else {
                outages.write(scope(), name, () -> store(name, bytes, life));
            }
        } else {
            addPending(name, new NearValue(bytes), writeLater(key, name, value, bytes));
        }
        forget(name);
    }

    /** A loaded value must not wait for a failover, after which it could replace what other pods have evicted meanwhile. */
    private boolean skipsFill(byte[] name, byte[] bytes) {
        if (common.factory().readsFromReplicas() && mayBlock() && outages.isOnReplica(name, bytes)) {
            return true;
        }
        noteIfWithoutPrimary(name);
        return outages.isAway(name) && outages.deferFill(scope(), name, bytes);
    }

    private void supersede(byte[] name) {
        common.loads().overtake(name);
        pending.supersede(name);
    }

    private void addPending(byte[] name, @Nullable NearValue value, CompletableFuture<?> answered) {
        if (near != null || common.factory().readsFromReplicas()) { // otherwise reads queue behind the change
            pending.add(name, new PendingChanges.Change(value, answered));
        }
    }

    private void store(byte[] name, byte[] bytes, Duration life) {
        try {
            getCacheWriter().put(getName(), name, bytes, life);
        } catch (RuntimeException e) {
            if (!outages.toleratesUnconfirmed(e)) {
                throw e;
            }
        }
    }

    private CompletableFuture<Void> writeLater(Object key, byte[] name, @Nullable Object value, byte[] bytes) {
        Duration life = Expiries.of(this, key, value);
        return outages.writeLater(
                        scope(),
                        name,
                        () -> getCacheWriter()
                                .store(getName(), name, bytes, life)
                                .exceptionallyCompose(failure -> outages.toleratesUnconfirmed(failure)
                                        ? DONE
                                        : CompletableFuture.failedFuture(failure)))
                .thenRun(() -> forget(name));
    }

    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        if (value == null && !isAllowNullValues()) {
            return get(key);
        }
        byte[] name = nameOf(key);
        byte[] bytes = bytesOf(value);
        Duration life = Expiries.of(this, key, value);
        byte[] there = getCacheWriter().putIfAbsent(getName(), name, bytes, life);
        if (there != null && !isOwnFormat(there)) {
            remove(name);
            there = getCacheWriter().putIfAbsent(getName(), name, bytes, life);
        }
        forget(name);
        return there == null ? null : new SimpleValueWrapper(fromStoreValue(deserializeCacheValue(there)));
    }

    @Override
    public void evict(Object key) {
        evict(scope(), nameOf(key));
    }

    private void evict(CacheScope scope, byte[] name) {
        supersede(name);
        if (mayBlock()) {
            outages.write(scope, name, () -> remove(name));
        } else {
            addPending(name, null, outages.writeLater(scope, name, () -> removeLater(name)));
        }
        forget(name);
    }

    @Override
    public Runnable prepareEviction(@Nullable Object key) {
        return new Eviction(scope(), key == null ? null : CacheScope.textOf(nameOf(key)));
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
        boolean[] removed = {false};
        byte[] name = nameOf(key);
        supersede(name);
        outages.write(scope(), name, () -> removed[0] = remove(name));
        forget(name);
        return removed[0];
    }

    /** Removes an entry in Redis, by its name there. */
    boolean remove(byte[] name) {
        long began = System.nanoTime();
        try {
            return removeOnce(name);
        } catch (RuntimeException e) {
            if (!isCutShort(e, began)) {
                throw e;
            }
            return removeOnce(name);
        }
    }

    /** The client does not repeat a DEL, whose count could differ. A cache can, unless its caller has waited long already. */
    private static boolean isCutShort(Throwable failure, long began) {
        return failure.getCause() instanceof OutcomeUnknownException && System.nanoTime() - began < REPEATED_WITHIN;
    }

    boolean removeOnce(byte[] name) {
        try (RedisConnection connection = common.factory().getConnection()) {
            Long removed = connection.keyCommands().del(name);
            common.statistics().incDeletes(getName());
            return removed != null && removed > 0;
        }
    }

    private CompletableFuture<Void> removeLater(byte[] name) {
        common.statistics().incDeletes(getName());
        ReactiveRedisConnectionFactory factory = common.factory();
        long began = System.nanoTime();
        Mono<Long> removal = Mono.usingWhen(
                Mono.fromSupplier(factory::getReactiveConnection),
                connection -> connection.keyCommands().del(ByteBuffer.wrap(name)),
                ReactiveRedisConnection::closeLater);
        return removal.onErrorResume(failure -> isCutShort(failure, began), failure -> removal)
                .then()
                .toFuture();
    }

    @Override
    public void clear() {
        clear(scope());
    }

    private void clear(CacheScope scope) {
        if (mayBlock()) {
            invalidate(scope);
        } else {
            BlockingThreads.LATER.execute(() -> invalidate(scope));
        }
    }

    @Override
    public void clear(String keyPattern) {
        pending.supersedeAll();
        super.clear(keyPattern);
        forgetAll(scope());
    }

    @Override
    public boolean invalidate() {
        invalidate(scope());
        return false; // it is not known whether there were entries
    }

    private void invalidate(CacheScope scope) {
        common.loads().overtakeAll(scope);
        pending.supersedeAll();
        outages.empty(scope);
        forgetAll(scope);
    }

    void forgetAll(CacheScope scope) {
        if (near != null) {
            near.forgetAll(scope.prefix().getBytes(StandardCharsets.ISO_8859_1));
        }
    }

    void removeAll(CacheScope scope) {
        if (common.clearing() != Clearing.DEFAULT) {
            new PinnedKeyCache(this, scope.patternBytes()).clear();
            return;
        }
        BooleanSupplier removal = removal(scope);
        boolean done;
        do {
            done = removal.getAsBoolean();
        } while (!done);
    }

    /** As {@link #removeAll}, one step per call; true after the last. A failed step can be repeated. */
    BooleanSupplier removal(CacheScope scope) {
        ScanRemoval sweep = new ScanRemoval(
                common.factory(),
                scope.patternBytes(),
                count -> common.statistics().incDeletesBy(getName(), count));
        return () -> {
            if (common.clearing() != Clearing.OWN && !scope.hasWildcardPrefix()) {
                try {
                    return sweep.step();
                } catch (RuntimeException e) {
                    if (!isForbidden(e)) {
                        throw translated(e);
                    }
                }
            }
            new PinnedKeyCache(this, scope.patternBytes()).clear();
            return true;
        };
    }

    /** The servers' user may have the rights for Spring's commands only. */
    private static boolean isForbidden(RuntimeException failure) {
        String answer = String.valueOf(
                NestedExceptionUtils.getMostSpecificCause(failure).getMessage());
        return answer.contains("NOPERM") || answer.contains("ERR unknown command");
    }

    /** Drops a key that this JVM has changed, without waiting for the invalidation. */
    void forget(byte[] name) {
        if (near != null) {
            near.forget(name);
        }
    }
}
