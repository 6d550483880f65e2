package dev.lockstep.spring.database;

import dev.lockstep.client.NoPrimaryException;
import dev.lockstep.readthrough.Changes;
import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.ReadThrough;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.cache.Cache;
import org.springframework.cache.support.SimpleValueWrapper;
import org.springframework.dao.DataAccessResourceFailureException;

/**
 * A cache whose values come from a database, by methods of the application. A {@code @CachePut} or an eviction counts as a change
 * in the current transaction: other callers never see it before the commit.
 */
final class DatabaseCache implements Cache {

    private static final Logger log = LoggerFactory.getLogger(DatabaseCache.class);

    private final String name;

    /** Whether a replica's answer is better than none. */
    final boolean acceptsReplicas;

    private final Supplier<KeyResolver> keys;
    private final CacheOpener opening;
    private final AtomicBoolean late = new AtomicBoolean();
    private final AtomicBoolean cold = new AtomicBoolean();

    /** @param opening opens the cache once its database can be reached */
    DatabaseCache(String name, boolean acceptsReplicas, Supplier<KeyResolver> keys, CacheOpener opening) {
        this.name = name;
        this.acceptsReplicas = acceptsReplicas;
        this.keys = keys;
        this.opening = opening;
    }

    @Override
    public String getName() {
        return name;
    }

    @Override
    public Object getNativeCache() {
        return values().in(keys.get().currentNamespace());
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

    /** How it follows the database's log, in words. Asks no server. */
    String following() {
        CacheOpener.OpenCache parts = opening.ifOpen();
        if (parts == null && opening.failure() instanceof IllegalStateException wrong) {
            return "not open, so its calls fail: " + wrong.getMessage();
        }
        return parts == null
                ? "not open, since its database was away"
                : parts.values().followStatus().map(String::valueOf).orElse("follows no log on prepare");
    }

    ValueSource source() {
        return opening.get().source();
    }

    Duration expiryOf(ResolvedKey key, @Nullable Object value, boolean synchronizedLoad) {
        return keys.get().plain().expiryOf(key.original(), value, synchronizedLoad);
    }

    /** Spring's own cache, if that still answers this read. */
    private @Nullable Cache before(ResolvedKey key) {
        Cache ordinary = keys.get().ordinary();
        return ordinary == null || opening.find() == null || isChangedHere(key) ? null : ordinary;
    }

    @Override
    public @Nullable ValueWrapper get(Object key) {
        return find(keys.get().resolve(key), CachedCall.current());
    }

    /** Whether the current transaction has changed it, so that only this transaction sees what it has written. */
    private boolean isChangedHere(ResolvedKey key) {
        TransactionChanges changes = TransactionChanges.find();
        return changes != null && changes.has(this, key);
    }

    /** @param call whose method is called if nothing is found; null if the value will not be kept */
    private @Nullable ValueWrapper find(ResolvedKey key, @Nullable CachedCall call) {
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
        ReadThrough<Object, Object> values = parts.values().in(key.namespace());
        Object whole = key.structured();
        if (call == null || !call.onlyReads() || CachedCall.isLoading(this, key)) {
            return found(values.peek(whole));
        }
        // A new transaction suspends only a transaction of the same source, together with its JPA state.
        boolean apart = call.isApart() && parts.source().inUse() != null;
        boolean showsNewest = apart || parts.source().showsNewest();
        Lookup<Object> lookup = showsNewest ? lookUp(values, parts.source(), whole) : values.peek(whole);
        if (lookup.isFound()) {
            return found(lookup);
        }
        if (showsNewest) {
            FirstLevelCaches.empty();
        }
        PendingLoad load = new PendingLoad(this, key, lookup, parts.source(), apart);
        if (!showsNewest || (lookup.mayFill() && load.isInVain())) {
            willNotKeep();
            load.giveUp(); // now, so that nobody waits for it
        } else if (!lookup.mayFill()) {
            load.giveUp();
        }
        if (lookup.mayFill() || isNeverOlder()) {
            call.add(load);
        }
        return null;
    }

    private static Lookup<Object> lookUp(ReadThrough<Object, Object> values, ValueSource source, Object whole) {
        return source.isHeld() ? values.lookUpWithoutWaiting(whole) : values.lookUp(whole);
    }

    private void willNotKeep() {
        if (cold.compareAndSet(false, true)) {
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
            ValueWrapper found = find(resolved, call);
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
            ValueWrapper found = find(resolved, call);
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

    /** Keeps a value that a {@code @Cacheable} method has loaded. Any other put is a change, which may never be committed. */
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
        } else {
            change(key);
        }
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
        Eviction eviction = keys.get().eviction(key);
        TransactionChanges changes = TransactionChanges.findOrBegin();
        CachedCall call = CachedCall.current();
        if (call != null && !call.isElsewhere()) {
            repeatIfTooEarlyOrLate(call, eviction, changes != null);
        }
        if (changes != null) {
            try {
                changes.add(this, eviction);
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
        wasToldLate();
        Changes committed = new Changes();
        eviction.addTo(committed, values());
        committed.afterwards();
        if (eviction.plain() != null) {
            evictPlain(eviction.plain());
        }
    }

    /** Warns once that readers may have got an older value between the commit and this change. */
    void wasToldLate() {
        if (level() != LockstepDatabaseProperties.Level.SOON_EQUAL && late.compareAndSet(false, true)) {
            log.warn(
                    "The cache {} was changed outside of the transaction that changed the database, so"
                            + " other readers may have got the older value for a moment after the commit. Change"
                            + " the database and the cache in one @Transactional method",
                    name);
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
