package dev.lockstep.spring.internal.database.eviction;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.Eviction;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.support.Waits;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Collects the cache evictions of the current transaction. Spring keeps this object with the transaction, even while that is suspended.
 *
 * <p>Keys of never-older caches are locked and evicted just before the commit, when {@link CommitHook} calls {@link #lockAndEvict}.
 * {@link #afterCompletion} evicts the rest: keys that could not be locked, keys of soon-equal caches, and plain entries.
 */
public final class TransactionChanges implements TransactionSynchronization {

    private static final Logger log = LoggerFactory.getLogger(TransactionChanges.class);

    /** The keys to evict, by the database that their caches load from. */
    private final Map<ValueSource, Changes> changesBySource = new LinkedHashMap<>();
    /** The evictions from Spring's ordinary caches of the same names, which other code may still read. */
    private final Set<Eviction> plainEvictions = new LinkedHashSet<>();

    private final Map<CacheGroup, List<Eviction>> evictionsByGroup = new LinkedHashMap<>();
    /** The evictions that also run after a rollback, as they would with Spring's ordinary cache. */
    private final Map<CacheGroup, List<Eviction>> rollbackEvictions = new LinkedHashMap<>();
    /** The databases with never-older evictions whose keys the transaction has not locked so far. */
    private final Set<ValueSource> unlockedSources = new HashSet<>();

    private @Nullable RuntimeException commitFailure;

    /** Non-null only between {@link #lockAndEvict} and the commit. An eviction in that time is <em>late</em>, and is reported to this. */
    private @Nullable Runnable onLateEviction;

    /** The changes of the current transaction; null if there are none. */
    public static @Nullable TransactionChanges current() {
        if (TransactionSynchronizationManager.isSynchronizationActive()) {
            for (TransactionSynchronization synchronization : TransactionSynchronizationManager.getSynchronizations()) {
                if (synchronization instanceof TransactionChanges existing) {
                    return existing;
                }
            }
        }
        return null;
    }

    /** The changes of the current transaction; null if there is no transaction. */
    static @Nullable TransactionChanges currentOrRegister() {
        TransactionChanges existing = current();
        if (existing == null
                && TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.isActualTransactionActive()) {
            existing = new TransactionChanges();
            TransactionSynchronizationManager.registerSynchronization(existing);
        }
        return existing;
    }

    public void add(Eviction eviction) {
        CacheGroup group = eviction.group();
        ValueSource source = group.source();
        eviction.addTo(changesBySource.computeIfAbsent(source, any -> new Changes()), group.readThrough());
        evictionsByGroup.computeIfAbsent(group, any -> new ArrayList<>()).add(eviction);
        if (eviction.plainEviction() != null) {
            plainEvictions.add(eviction.plainPart());
        }
        if (!group.isSoonEqual() && !tryLockIfLate(eviction)) {
            unlockedSources.add(source);
        }
    }

    /** Locks and evicts the keys of a late eviction at once, and returns whether it did. JPA's entity listeners may evict that late. */
    private boolean tryLockIfLate(Eviction eviction) {
        if (onLateEviction == null) {
            return false;
        }
        onLateEviction.run();
        try {
            return eviction.group().source().beforeCommit(eviction.toChanges());
        } catch (SQLException e) {
            throw CommitHook.commitRefusal(e);
        }
    }

    /** Keeps an eviction for a rollback too: the application may have found the value stale, as after a failed optimistic lock. */
    void addForRollback(Eviction eviction) {
        rollbackEvictions
                .computeIfAbsent(eviction.group(), any -> new ArrayList<>())
                .add(eviction);
    }

    boolean isEmpty() {
        return changesBySource.isEmpty() && commitFailure == null;
    }

    /** Makes the commit fail because an eviction could not be registered, even if the caller catches that exception. */
    void failCommit(RuntimeException cause) {
        commitFailure = cause;
    }

    /** Whether the transaction evicts this key, alone or by a clear. */
    public boolean has(CacheGroup group, ResolvedKey key) {
        Changes changes = changesBySource.get(group.source());
        return changes != null && changes.has(group.readThrough().in(key.namespace()), key.structured());
    }

    /** Locks and evicts the keys of never-older caches, for each database that takes part in this transaction. */
    void lockAndEvict(Runnable onLateEviction) throws SQLException {
        if (commitFailure != null) {
            throw new SQLException(commitFailure.getMessage(), commitFailure);
        }
        for (Map.Entry<ValueSource, Changes> entry : changesBySource.entrySet()) {
            if (entry.getKey().beforeCommit(entry.getValue())) {
                unlockedSources.remove(entry.getKey());
            }
        }
        this.onLateEviction = onLateEviction;
    }

    /** Precedes the application's callbacks, which may read the caches. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public void afterCommit() {
        afterCompletion(STATUS_COMMITTED);
    }

    /** Runs the evictions that are still due. After a commit it runs twice: before the application's callbacks, and for what they evict. */
    @Override
    public void afterCompletion(int status) {
        onLateEviction = null;
        if (status == STATUS_ROLLED_BACK) {
            rollbackEvictions.forEach((group, evictions) -> {
                group.retrier.evictAfterRollback(evictions);
                evictions.stream().map(Eviction::plainPart).distinct().forEach(Eviction::evictPlain);
            });
        } else {
            evictAfterCommit(/* isCommitCertain= */ status == STATUS_COMMITTED);
        }
        changesBySource.clear();
        plainEvictions.clear();
        evictionsByGroup.clear();
        rollbackEvictions.clear();
        unlockedSources.clear();
    }

    private void evictAfterCommit(boolean isCommitCertain) {
        long nearCacheWaitNanos = 0;
        for (Map.Entry<ValueSource, Changes> entry : changesBySource.entrySet()) {
            try {
                if (unlockedSources.contains(entry.getKey())) {
                    Duration wait = entry.getValue().invalidateCommitted();
                    nearCacheWaitNanos = Math.max(nearCacheWaitNanos, wait.toNanos());
                }
            } catch (RuntimeException e) {
                log.error(
                        "Cannot evict cache entries after a commit ({}); they may be stale until they expire",
                        entry.getValue(),
                        e);
            }
        }
        evictionsByGroup.forEach((group, evictions) -> {
            if (group.isSoonEqual()) {
                group.retrier.evict(evictions);
            } else if (isCommitCertain && unlockedSources.contains(group.source()) && group.tryMarkLogged("unlocked")) {
                log.warn(
                        "An entry of the cache '{}' is evicted only after the commit, because the transaction does"
                                + " not run on the cache's database. If the process crashes between the commit and"
                                + " the eviction, the stale value remains until it expires. If the rows are in"
                                + " another DataSource, set {}.data-source",
                        evictions.get(0).cacheName(),
                        group.propertyPrefix());
            }
        });
        Waits.sleepUninterruptibly(nearCacheWaitNanos);
        plainEvictions.forEach(Eviction::evictPlain);
    }
}
