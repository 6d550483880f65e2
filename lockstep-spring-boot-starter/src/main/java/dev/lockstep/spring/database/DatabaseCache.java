package dev.lockstep.spring.database;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.ReadThrough;
import dev.lockstep.spring.internal.CacheDefinition;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.util.function.SingletonSupplier;

/**
 * A cache whose values come from a database, by methods of the application. A {@code @CachePut} or an eviction counts as a change
 * in the current transaction: other callers never see it before the commit.
 */
final class DatabaseCache implements Cache {

    private static final Logger log = LoggerFactory.getLogger(DatabaseCache.class);

    final CacheGroup group;

    private final String name;
    private final Supplier<KeyResolver> keys;
    private final CacheOpener opening;

    DatabaseCache(CacheGroup group, CacheDefinition definition) {
        this.group = group;
        name = definition.name();
        keys = SingletonSupplier.of(() -> group.keysOf(definition))::obtain;
        opening = group.opener;
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public Object getNativeCache() {
        return keys.get().view(values(), keys.get().currentNamespace());
    }

    LockstepDatabaseProperties.Level level() {
        return opening.level();
    }

    boolean isNeverOlder() {
        return level() == LockstepDatabaseProperties.Level.NEVER_OLDER;
    }

    ReadThrough<Object, Object> values() {
        return opening.get().values();
    }

    ValueSource source() {
        return opening.get().source();
    }

    Duration expiryOf(ResolvedKey key, @Nullable Object value, boolean synchronizedLoad) {
        PlainEntries plain = keys.get().plain();
        return value == null && !plain.isAllowNullValues()
                ? Duration.ZERO
                : plain.expiryOf(key.original(), value, synchronizedLoad);
    }

    /** Spring's own cache, if that still answers this read. */
    private @Nullable Cache before(ResolvedKey key) {
        Cache ordinary = keys.get().ordinary();
        return ordinary == null || opening.find() == null || isChangedHere(key) ? null : ordinary;
    }

    @Override
    public @Nullable ValueWrapper get(Object key) {
        return find(keys.get().resolve(key), CachedCall.current(), false);
    }

    /** Whether the current transaction has changed it, so that only this transaction sees what it has written. */
    private boolean isChangedHere(ResolvedKey key) {
        TransactionChanges changes = TransactionChanges.find();
        return changes != null && changes.has(this, key);
    }

    /**
     * @param call whose method is called if nothing is found; null if the application asks the cache itself
     * @param synchronizedLoad whether the application has asked for one load at a time
     */
    private @Nullable ValueWrapper find(ResolvedKey key, @Nullable CachedCall call, boolean synchronizedLoad) {
        CacheOpener.OpenCache parts = opening.find();
        if (parts == null || isChangedHere(key)) {
            return null;
        }
        Cache ordinary = keys.get().ordinary();
        if (ordinary != null) {
            ValueWrapper found = ordinary.get(key.original());
            if (found == null && call != null) {
                call.expectPut();
            }
            return found;
        }
        if (keys.get().plain().isWriterOpaque()) {
            if (group.shouldLog("writer")) {
                log.warn(
                        "A call bypasses the cache {}, since its writer does more than GET a key for this caller",
                        name);
            }
            return null;
        }
        ReadThrough<Object, Object> values = keys.get().view(parts.values(), key.namespace());
        Object whole = key.structured();

        boolean mayLoad = call == null ? group.fillsOnPut() && !parts.source().isHeld() : call.onlyReads();
        if (!mayLoad || CachedCall.isLoading(this, key)) {
            return found(values.peek(whole));
        }
        ManualLoad.abandon(this, key);
        // A new transaction suspends only a transaction of the same source, together with its JPA state.
        boolean apart = call != null && call.isApart() && parts.source().inUse() != null;
        boolean showsNewest = apart || parts.source().showsNewest();
        Lookup<Object> lookup =
                showsNewest ? lookUp(values, parts.source(), whole, synchronizedLoad) : values.peek(whole);
        if (!showsNewest && !lookup.isFound() && parts.source().isInIdleTransaction()) {
            showsNewest = true;
            lookup = values.lookUpWithoutWaiting(whole);
        }
        if (lookup.isFound()) {
            return found(lookup);
        }
        if (showsNewest) {
            FirstLevelCaches.empty();
        }
        PendingLoad load = new PendingLoad(this, key, lookup, parts.source(), apart);
        if (!showsNewest || (lookup.mayFill() && !load.checkTransaction())) {
            willNotKeep();
            load.giveUp(); // now, so that nobody waits for it
        }
        if (call == null) {
            if (showsNewest) {
                ManualLoad.begin(load);
            }
        } else if (lookup.mayFill() || isNeverOlder()) {
            call.add(load);
        } else {
            call.atEnd(lookup::close); // which measures the load
        }
        return null;
    }

    private Lookup<Object> lookUp(
            ReadThrough<Object, Object> values, ValueSource source, Object key, boolean synchronizedLoad) {
        // The put of a ManualLoad may never come.
        if (source.isHeld() || (group.fillsOnPut() && !synchronizedLoad)) {
            return values.lookUpWithoutWaiting(key);
        }
        return synchronizedLoad ? values.lookUp(key) : values.lookUpWithAdaptiveWait(key);
    }

    private void willNotKeep() {
        if (group.shouldLog("old snapshot")) {
            log.info(
                    "A value of the cache {} is not cached, since it may not be what is committed. It"
                            + " was loaded in a transaction that may have written or have a snapshot, with READ"
                            + " UNCOMMITTED, or where JPA has entities already. Other calls fill the cache, and so"
                            + " does a method with @Transactional(propagation = REQUIRES_NEW) within a transaction",
                    name);
        }
    }

    private static @Nullable ValueWrapper found(Lookup<Object> lookup) {
        return lookup.isFound() ? new SimpleValueWrapper(lookup.value()) : null;
    }

    @Override
    public <T> @Nullable T get(Object key, @Nullable Class<T> type) {
        ValueWrapper found = get(key);
        Object value = found == null ? null : found.get();
        if (value != null && type != null && !type.isInstance(value)) {
            throw new IllegalStateException("The cache " + name + " has a "
                    + value.getClass().getName() + " at this key; expected a " + type.getName());
        }
        @SuppressWarnings("unchecked")
        T typed = (T) value;
        return typed;
    }

    @Override
    public <T> @Nullable T get(Object key, Callable<T> loader) {
        ResolvedKey resolved = keys.get().resolve(key);
        Cache before = before(resolved);
        if (before != null) {
            return before.get(key, loader);
        }
        CachedCall call = CachedCall.beginLoading();
        try {
            ValueWrapper found = find(resolved, call, true);
            if (found != null) {
                return unwrapped(found);
            }
            T value;
            try {
                value = CachedCall.run(loader::call);
            } catch (Exception e) {
                throw new ValueRetrievalException(key, loader, e);
            }
            keep(call, resolved, value, true);
            return value;
        } finally {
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
        ResolvedKey resolved = keys.get().resolve(key);
        Cache before = before(resolved);
        if (before != null) {
            return before.retrieve(key, loader);
        }
        CachedCall call = CachedCall.beginLoading();
        try {
            ValueWrapper found = find(resolved, call, true);
            if (found != null) {
                return CompletableFuture.completedFuture(unwrapped(found));
            }
            CompletableFuture<T> loading = CachedCall.run(loader::get);
            PendingLoad load = call.take(this, resolved);
            return load == null
                    ? loading
                    : loading.whenComplete((value, failure) -> {
                        // A load that ends without the caller's context may have read another tenant's rows.
                        if (failure == null && keys.get().stillResolvesTo(resolved)) {
                            load.loadedElsewhere(value);
                        } else {
                            load.giveUp();
                        }
                    });
        } finally {
            call.end();
        }
    }

    /** Keeps a value that this thread has loaded after its miss. Any other put is a change, which may never be committed. */
    @Override
    public void put(Object key, @Nullable Object value) {
        CachedCall call = CachedCall.current();
        if (call != null && call.onlyReads()) {
            ResolvedKey resolved = keys.get().resolve(key);
            Cache before = before(resolved);
            if (before != null) {
                before.put(key, value);
            }
            keep(call, resolved, value, false);
        } else if (call != null || !new ManualLoad.Put(this, keys.get()).tryFill(key, value)) {
            change(key);
        }
    }

    /** Takes no claim, since the value is older than this call. */
    @Override
    public @Nullable ValueWrapper putIfAbsent(Object key, @Nullable Object value) {
        CachedCall withoutLoad = CachedCall.begin(false, false);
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

    private void keep(CachedCall call, ResolvedKey key, @Nullable Object value, boolean synchronizedLoad) {
        PendingLoad load = call.take(this, key);
        if (load == null) {
            return;
        }
        if (call.isElsewhere()) {
            load.loadedElsewhere(value);
        } else {
            load.loaded(value, synchronizedLoad);
        }
    }

    @Override
    public void evict(Object key) {
        change(key);
    }

    @Override
    public void clear() {
        change(null);
    }

    /** @param key null if it is the whole cache */
    private void change(@Nullable Object key) {
        change(keys.get().eviction(key), key);
    }

    void change(Eviction eviction, @Nullable Object key) {
        TransactionChanges changes = TransactionChanges.findOrBegin();
        CachedCall call = CachedCall.current();
        if (call != null && !call.isElsewhere()) {
            repeatIfTooEarlyOrLate(call, eviction, changes != null);
        }
        if (changes != null) {
            try {
                changes.add(this, eviction);
                // Within a router's transaction, neither Spring's commit nor its rollback reaches the database.
                source().evictInExternalTransaction(this, eviction);
            } catch (DataAccessResourceFailureException e) {
                changes.refuse(e);
                throw e;
            }
        } else if (opening.find() != null) {
            changedOnce(eviction, key, call);
        } else {
            opening.later().thenRun(() -> changed(eviction)).whenComplete((done, failure) -> {
                if (failure != null) {
                    log.error(
                            "An entry of the cache {} was not removed, and may be old until it expires", name, failure);
                }
            });
        }
    }

    /**
     * Evicts once more at the end of a method whose changes this eviction does not follow. With {@code beforeInvocation} it comes before
     * them. And with soon-equal it belongs to the caller's transaction, though the method may commit one of its own.
     */
    private void repeatIfTooEarlyOrLate(CachedCall call, Eviction eviction, boolean inTransaction) {
        if (inTransaction ? level() != LockstepDatabaseProperties.Level.SOON_EQUAL : call.hasRun()) {
            return;
        }
        call.atEnd(() -> {
            try {
                if ((!inTransaction || call.hasCommitted()) && opening.find() != null) {
                    changed(eviction);
                }
            } catch (RuntimeException e) {
                log.error("An entry of the cache {} was not removed, and may be old until it expires", name, e);
            }
        });
    }

    /** A failed eviction fails its method, for which {@link FailedChanges} evicts again. That must not wait for Redis a second time. */
    private void changedOnce(Eviction eviction, @Nullable Object key, @Nullable CachedCall call) {
        Object id = Arrays.asList(this, key);
        if (call != null && call.failsBecauseOf(id)) {
            return;
        }
        try {
            changed(eviction);
        } catch (RuntimeException e) {
            log.error(
                    "An entry of the cache {} was not removed, and may be old until it expires. The call fails, but what it has committed stays: {}",
                    name,
                    e.toString());
            if (call != null) {
                call.evictionFailed(id);
            }
            if (e instanceof NoPrimaryException) { // its own text says that the call is safe to repeat
                throw new NoPrimaryException("An entry of the cache " + name
                        + " was not removed, since Redis had no primary. What the method has committed"
                        + " stays, so do not repeat it: evict the entry when Redis is back, or let it expire");
            }
            throw e;
        }
    }

    private void changed(Eviction eviction) {
        if (!source().evictInExternalTransaction(this, eviction)) {
            Changes changes = new Changes();
            eviction.addTo(changes, values());
            changes.committed();
        }
        if (eviction.plain() != null) {
            evictPlain(eviction.plain());
        }
    }

    /** Warns once that readers may have got an older value between the commit and this change. */
    void wasToldLate() {
        if (level() != LockstepDatabaseProperties.Level.SOON_EQUAL && group.shouldLog("late eviction")) {
            log.warn(
                    "The cache {} was changed outside of a transaction of its database, so it evicts only after the commit. If the"
                            + " process dies in between, the old value stays until it expires. If the rows are in another DataSource, set {}.data-source",
                    name,
                    group.property());
        }
    }

    /** Removes the entry from Spring's own cache. Instances that do not use the level never-older yet still read that entry. */
    void evictPlain(Runnable eviction) {
        try {
            eviction.run();
        } catch (RuntimeException e) {
            log.error("An entry of the cache {} was not removed, and may be old until it expires", name, e);
        }
    }
}
