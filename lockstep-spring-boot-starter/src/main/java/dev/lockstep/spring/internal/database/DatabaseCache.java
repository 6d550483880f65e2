package dev.lockstep.spring.internal.database;

import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.internal.cache.common.CacheDefinition;
import dev.lockstep.spring.internal.cache.common.CacheNames;
import dev.lockstep.spring.internal.cache.common.CallPath;
import dev.lockstep.spring.internal.cache.common.ValueLoaders;
import dev.lockstep.spring.internal.database.eviction.Evictor;
import dev.lockstep.spring.internal.database.eviction.TransactionChanges;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.CacheOpener;
import dev.lockstep.spring.internal.database.group.KeyResolver;
import dev.lockstep.spring.internal.database.group.UnstoredLoads;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.database.load.CachedCall;
import dev.lockstep.spring.internal.database.load.LoadTarget;
import dev.lockstep.spring.internal.database.load.ManualLoad;
import dev.lockstep.spring.internal.database.load.NestedCalls;
import dev.lockstep.spring.internal.database.load.NestedEntry;
import dev.lockstep.spring.internal.database.load.PendingLoad;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.function.SingletonSupplier;

/**
 * A Spring {@code Cache} that is kept consistent with a database. It adapts Spring's separate get, put and evict calls to a
 * {@code ReadThrough}, the underlying cache in Redis.
 *
 * <p>A miss claims the key, and starts a {@link PendingLoad}. The following put stores the value only if it is committed data from the
 * database's primary, and no writer has changed the key meanwhile. Any other put, such as a {@code @CachePut}, becomes an eviction, so that
 * other callers never see uncommitted values. The thread's {@link CachedCall} links a put to its miss.
 */
public final class DatabaseCache implements Cache {

    /** How long a miss waits for another caller's load of the same key. */
    private enum SyncMode {
        /** Without {@code sync = true}: at most as long as the cache has learnt to be worthwhile. */
        NONE,
        /** With {@code sync = true}: until that load ends, unless {@code wait-for-others} is set. */
        BLOCKING,
        /** With {@code sync = true}, but briefly: the caller may be an event loop, or that load may be waiting for it. */
        BRIEF
    }

    private static final Logger log = LoggerFactory.getLogger(DatabaseCache.class);

    public final CacheGroup group;

    private final String name;
    private final Supplier<KeyResolver> keyResolver;

    /** The stack that started each running {@code sync = true} load of this process, by namespace and key. */
    private final Map<List<Object>, CallPath> synchronizedLoads = new ConcurrentHashMap<>();

    public DatabaseCache(CacheGroup group, CacheDefinition definition) {
        this.group = group;
        name = definition.name();
        keyResolver = SingletonSupplier.of(() -> group.resolverFor(definition))::obtain;
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public Object getNativeCache() {
        return resolver().view(group.readThrough(), resolver().currentNamespace());
    }

    private KeyResolver resolver() {
        return keyResolver.get();
    }

    /** The ordinary cache if it serves this read, at the level prepare; else null. */
    private @Nullable Cache ordinaryCacheFor(ResolvedKey key) {
        Cache ordinary = resolver().ordinaryCache();
        if (ordinary == null || group.opener.getOrNull() == null) {
            return null;
        }
        return isChangedInTransaction(key) || nestedEntry(key) != null ? null : ordinary;
    }

    @Override
    public @Nullable ValueWrapper get(Object key) {
        return find(resolver().resolve(key), CachedCall.current(), SyncMode.NONE);
    }

    /** Whether the current transaction has evicted this key. It must then bypass the cache to see its own writes. */
    private boolean isChangedInTransaction(ResolvedKey key) {
        TransactionChanges changes = TransactionChanges.current();
        return changes != null && changes.has(group, key);
    }

    private LoadTarget target() {
        return new LoadTarget(group, name, resolver());
    }

    /** Null unless this thread is loading another key. Redis may hold a value that is too old for that load, so this entry stands in. */
    private @Nullable NestedEntry nestedEntry(ResolvedKey key) {
        return NestedCalls.isNested() && group.opener.getOrNull() != null ? NestedEntry.of(target(), key) : null;
    }

    /**
     * Looks a key up. On a miss, returns null and, if the caller will load the value, registers a {@link PendingLoad}.
     *
     * @param call the annotated method call that runs on a miss; null if the application calls the cache directly
     */
    private @Nullable ValueWrapper find(ResolvedKey key, @Nullable CachedCall call, SyncMode sync) {
        CacheOpener.OpenCache opened = group.opener.getOrNull();
        if (opened == null) {
            return null;
        }
        NestedEntry nested = nestedEntry(key);
        boolean mayBeStaleInRedis = nested != null || isChangedInTransaction(key) || group.retrier.isPending(key);
        if (mayBeStaleInRedis) {
            if (call != null) {
                call.expectPut();
            }
            return nested == null ? null : nested.get();
        }
        if (call != null) {
            call.awaitEvictions();
        }
        Cache ordinary = resolver().ordinaryCache();
        if (ordinary != null) {
            ValueWrapper found = ordinary.get(key.original());
            if (found == null && call != null) {
                call.expectPut();
            }
            return found;
        }
        if (resolver().springFormat().isWriterOpaque()) {
            if (group.tryMarkLogged("writer")) {
                log.warn(
                        "Bypassing the cache '{}' for this call: its custom RedisCacheWriter does not read the entry"
                                + " with a plain GET, which Lockstep requires. If the writer only adds key prefixes"
                                + " or TTLs, remove the writer and configure those in the RedisCacheConfiguration",
                        name);
            }
            opened.readThrough().recordUncachedLoad();
            return null;
        }
        return findInRedis(opened, key, call, sync);
    }

    private @Nullable ValueWrapper findInRedis(
            CacheOpener.OpenCache opened, ResolvedKey key, @Nullable CachedCall call, SyncMode sync) {
        ValueSource source = opened.source();
        ReadThrough<Object, Object> readThrough = call == null
                ? resolver().viewForRead(opened.readThrough(), key, /* caller= */ null, /* arguments= */ null)
                : resolver().viewForRead(opened.readThrough(), key, call.method(), call.arguments());
        Object structuredKey = key.structured();

        // peek() does not claim the key. Use it if no put will store a value, or if this thread is loading the key.
        boolean mayStore = call == null ? group.fillsOnPut() && !source.holdsConnection() : call.putsLoadedValues();
        if (!mayStore || CachedCall.isLoading(group, key)) {
            Lookup<Object> peeked = readThrough.peek(structuredKey);
            if (!peeked.isFound() && call == null) {
                readThrough.recordUncachedLoad();
            }
            return toValueWrapper(peeked);
        }
        ManualLoad.abandon(group, key); // an earlier Cache.get of this key, whose put has not come

        // Claim the key only if the load will read the latest commits, and not an old snapshot. REQUIRES_NEW ensures
        // that if it suspends a transaction of this database. So does an idle transaction, which has no snapshot yet.
        boolean requiresNew = call != null && call.requiresNewTransaction() && source.boundConnection() != null;
        boolean readsLatest = requiresNew || source.readsLatestCommitted();
        Lookup<Object> lookup =
                readsLatest ? lookUpOrClaim(readThrough, source, structuredKey, sync) : readThrough.peek(structuredKey);
        if (!readsLatest && !lookup.isFound() && source.isInIdleTransaction()) {
            readsLatest = true;
            lookup = readThrough.lookUpWithoutWaiting(structuredKey);
        }
        if (lookup.isFound()) {
            return toValueWrapper(lookup);
        }
        if (readsLatest) {
            FirstLevelCaches.clearMyBatis(); // its session might answer the load with old rows
        } else {
            readThrough.recordUncachedLoad();
        }
        beginLoad(new PendingLoad(target(), key, lookup, source, call, requiresNew), call, readsLatest);
        return null;
    }

    /** Keeps the load where its put will find it. Releases its claim at once if the transaction may see old or uncommitted data. */
    private void beginLoad(PendingLoad load, @Nullable CachedCall call, boolean readsLatest) {
        if (!readsLatest || (load.hasClaim() && !load.checkTransaction())) {
            group.unstoredLoads.record(name, call == null ? null : call.method(), UnstoredLoads.Reason.TRANSACTION);
            load.abandon();
        }
        if (call == null) {
            if (readsLatest) {
                ManualLoad.begin(load);
            }
        } else if (load.hasClaim() || group.isNeverOlder()) {
            call.add(load); // even without a claim, a never-older cache verifies that the primary answers
        } else {
            call.runAtEnd(load::releaseClaim); // there is none, but this records the load's duration
        }
    }

    private Lookup<Object> lookUpOrClaim(
            ReadThrough<Object, Object> readThrough, ValueSource source, Object key, SyncMode sync) {
        // Do not wait for a load that may need this thread's connection, or whose manual put may never come.
        if (source.holdsConnection() || (group.fillsOnPut() && sync == SyncMode.NONE)) {
            return readThrough.lookUpWithoutWaiting(key);
        }
        if (sync == SyncMode.BLOCKING && group.settings.waitForOthers() == null) {
            return readThrough.lookUpAwaitingLoad(key);
        }
        return sync == SyncMode.NONE ? readThrough.lookUpWithAdaptiveWait(key) : readThrough.lookUp(key);
    }

    private static @Nullable ValueWrapper toValueWrapper(Lookup<Object> lookup) {
        return lookup.isFound() ? new SimpleValueWrapper(lookup.value()) : null;
    }

    @Override
    public <T> @Nullable T get(Object key, @Nullable Class<T> type) {
        ValueWrapper found = get(key);
        Object value = found == null ? null : found.get();
        if (value != null && type != null && !type.isInstance(value)) {
            throw new IllegalStateException("The value in the cache '" + name + "' is of type "
                    + value.getClass().getName() + "; expected " + type.getName());
        }
        return found == null ? null : unwrapped(found);
    }

    @Override
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ResolvedKey resolved = resolver().resolve(key);
        Cache ordinary = ordinaryCacheFor(resolved);
        if (ordinary != null) {
            return ordinary.get(key, loader);
        }
        CachedCall call = CachedCall.beginLoading(key, loader);
        List<Object> entry = List.of(resolved.namespace().name(), resolved.text());
        CallPath path = null;
        try {
            CallPath running = synchronizedLoads.isEmpty() ? null : synchronizedLoads.get(entry);
            // Callers in a stampede have equal stacks. One with another stack may be a call that the load has caused.
            boolean mayBeNested = running != null && running.id() != new CallPath().id();
            ValueWrapper found = find(resolved, call, mayBeNested ? SyncMode.BRIEF : SyncMode.BLOCKING);
            if (found != null) {
                return unwrapped(found);
            }
            path = new CallPath();
            synchronizedLoads.putIfAbsent(entry, path);
            T value = ValueLoaders.call(key, () -> CachedCall.runWithRetries(loader::call));
            completeLoad(call, resolved, value, /* synchronizedLoad= */ true);
            return value;
        } finally {
            if (path != null) {
                synchronizedLoads.remove(entry, path);
            }
            call.end();
        }
    }

    @SuppressWarnings({"unchecked", "TypeParameterUnusedInFormals"}) // as Spring's interface has it
    private static <T> @Nullable T unwrapped(ValueWrapper found) {
        return (T) found.get();
    }

    @Override
    public @Nullable CompletableFuture<?> retrieve(Object key) {
        ValueWrapper found = get(key);
        return found == null ? null : CompletableFuture.completedFuture(found);
    }

    @Override
    public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
        ResolvedKey resolved = resolver().resolve(key);
        Cache ordinary = ordinaryCacheFor(resolved);
        if (ordinary != null) {
            return ordinary.retrieve(key, loader);
        }
        CachedCall call = CachedCall.beginLoading(key, loader);
        try {
            ValueWrapper found = find(resolved, call, SyncMode.BRIEF);
            if (found != null) {
                return CompletableFuture.completedFuture(unwrapped(found));
            }
            CompletableFuture<T> loading = CachedCall.runWithRetries(loader::get);
            PendingLoad load = call.takeLoad(group, resolved);
            return load == null
                    ? loading
                    : loading.whenComplete((value, failure) -> {
                        // A load that ends without the caller's context may have read another tenant's rows.
                        if (failure == null && resolver().stillResolvesTo(resolved)) {
                            load.completeAsync(value);
                        } else {
                            load.abandon();
                        }
                    });
        } finally {
            call.end();
        }
    }

    /** Caches a value that this thread has loaded after its miss. Any other put evicts, since its value may never be committed. */
    @Override
    public void put(Object key, @Nullable Object value) {
        CachedCall call = CachedCall.current();
        if (call != null && call.putsLoadedValues()) {
            ResolvedKey resolved = resolver().resolve(key);
            Cache ordinary = ordinaryCacheFor(resolved);
            if (ordinary != null) {
                ordinary.put(key, value);
            }
            completeLoad(call, resolved, value, /* synchronizedLoad= */ false);
        } else if (call != null) {
            warnIfUsedAsStore(call);
            evict(key);
        } else if (!tryPutNested(key, value) && !new ManualPut(group, resolver(), this).tryFill(key, value)) {
            evict(key);
        }
    }

    /** A pattern may by accident cover a cache that is the only store of its values, which a {@code @CachePut} would then lose. */
    private void warnIfUsedAsStore(CachedCall call) {
        if (CacheNames.hasWildcard(group.pattern)
                && !call.hasRequestedConnection()
                && !TransactionSynchronizationManager.isActualTransactionActive()
                && group.tryMarkLogged("store " + call.method())) {
            log.warn(
                    "A @CachePut value was not stored in the cache '{}', because the method ran no database query,"
                            + " and caches configured by {} store only query results. If this cache holds other data, set"
                            + " {}.database=none",
                    name,
                    group.propertyPrefix(),
                    CacheNames.property("lockstep.cache", name));
        }
    }

    private boolean tryPutNested(Object key, @Nullable Object value) {
        NestedEntry nested = NestedCalls.isNested() ? nestedEntry(resolver().resolve(key)) : null;
        if (nested == null || !nested.wasMissed()) {
            return false;
        }
        nested.put(value);
        return true;
    }

    /** Looks the key up without claiming it, since the value was computed before this call and may be stale. */
    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        CachedCall withoutLoad = CachedCall.begin(
                /* method= */ null, new Object[0], /* putsLoadedValues= */ false, /* requiresNew= */ false);
        ValueWrapper found;
        try {
            found = get(key);
        } finally {
            withoutLoad.end();
        }
        if (found == null) {
            put(key, value);
        }
        return found;
    }

    private void completeLoad(CachedCall call, ResolvedKey key, @Nullable Object value, boolean synchronizedLoad) {
        PendingLoad load = call.takeLoad(group, key);
        if (load == null) {
            NestedEntry nested = call.isAsync() ? null : nestedEntry(key);
            if (nested != null) {
                nested.put(value);
            }
        } else if (call.isAsync()) {
            load.completeAsync(value);
        } else {
            load.complete(value, synchronizedLoad);
        }
    }

    @Override
    public void evict(@Nullable Object key) {
        // Spring's contract allows no null key. If one comes anyway, clearing is safe.
        Evictor.request(
                key == null ? resolver().evictionOfAllKeys() : resolver().evictionOf(key), key);
    }

    @Override
    public void clear() {
        Evictor.request(resolver().evictionOfAllKeys(), /* key= */ null);
    }
}
