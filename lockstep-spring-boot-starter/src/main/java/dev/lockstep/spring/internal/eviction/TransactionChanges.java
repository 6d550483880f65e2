package dev.lockstep.spring.internal.eviction;

import dev.lockstep.readthrough.Changes;
import dev.lockstep.spring.internal.Waits;
import dev.lockstep.spring.internal.group.CacheGroup;
import dev.lockstep.spring.internal.group.Eviction;
import dev.lockstep.spring.internal.group.ValueSource;
import dev.lockstep.spring.internal.key.ResolvedKey;
import java.sql.SQLException;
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
 * Collects the cache evictions of the current transaction. For never-older (strongly consistent) caches, {@link CommitHook} applies them
 * just before the commit. For soon-equal (eventually consistent) caches they follow after it. Spring keeps this object with the
 * transaction, even while that is suspended.
 */
public final class TransactionChanges implements TransactionSynchronization {

    private static final Logger log = LoggerFactory.getLogger(TransactionChanges.class);

    /** The keys to evict, by the database that their caches load from. */
    private final Map<ValueSource, Changes> changesBySource = new LinkedHashMap<>();
    /** The evictions from Spring's ordinary caches of the same names, which other code may still read. */
    private final Set<Eviction> plainEvictions = new LinkedHashSet<>();
    /** The group of each changed cache, by the cache's name. */
    private final Map<String, CacheGroup> groupByCache = new LinkedHashMap<>();
    /** The evictions of soon-equal caches, which follow the commit. */
    private final Map<CacheGroup, List<Eviction>> postCommitEvictions = new LinkedHashMap<>();
    /** The databases whose evictions were all handled before the commit. */
    private final Set<ValueSource> preparedSources = new HashSet<>();

    private @Nullable RuntimeException commitFailure;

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
        ValueSource source = eviction.group().source();
        eviction.addTo(
                changesBySource.computeIfAbsent(source, any -> new Changes()),
                eviction.group().readThrough());
        if (eviction.group().isSoonEqual()) {
            postCommitEvictions
                    .computeIfAbsent(eviction.group(), any -> new ArrayList<>())
                    .add(eviction);
        }
        groupByCache.put(eviction.cacheName(), eviction.group());
        if (eviction.plainEviction() != null) {
            plainEvictions.add(eviction.plainPart());
        }
        preparedSources.remove(source);
    }

    /** Makes the commit fail because an eviction could not be registered, even if the caller catches that exception. */
    void failCommit(RuntimeException cause) {
        commitFailure = cause;
    }

    public boolean has(CacheGroup group, ResolvedKey key) {
        Changes changes = changesBySource.get(group.source());
        return changes != null && changes.has(group.readThrough().in(key.namespace()), key.structured());
    }

    /** Locks and evicts the keys of never-older caches, for each database that takes part in this transaction. */
    void beforeCommit() throws SQLException {
        if (commitFailure != null) {
            throw new SQLException(commitFailure.getMessage(), commitFailure);
        }
        for (Map.Entry<ValueSource, Changes> entry : changesBySource.entrySet()) {
            if (entry.getKey().beforeCommit(entry.getValue())) {
                preparedSources.add(entry.getKey());
            }
        }
    }

    /** Deletes the keys of soon-equal caches, and those that were not reported before the commit. */
    @Override
    public void afterCompletion(int status) {
        if (status == STATUS_ROLLED_BACK) {
            return;
        }
        long waitNanos = 0;
        for (Map.Entry<ValueSource, Changes> entry : changesBySource.entrySet()) {
            try {
                if (!preparedSources.contains(entry.getKey())) {
                    waitNanos = Math.max(
                            waitNanos, entry.getValue().invalidateCommitted().toNanos());
                }
            } catch (RuntimeException e) {
                log.error(
                        "The eviction after a commit failed: {} may show older values until they expire",
                        entry.getValue(),
                        e);
            }
        }
        postCommitEvictions.forEach((group, evictions) -> group.retrier.evict(evictions));
        Waits.sleepUninterruptibly(waitNanos);
        if (status == STATUS_COMMITTED) {
            groupByCache.forEach(this::warnIfEvictedLate);
        }
        plainEvictions.forEach(Eviction::evictPlain);
    }

    /** Warns once that readers may have got an older value between the commit and the eviction. */
    private void warnIfEvictedLate(String cache, CacheGroup group) {
        if (!preparedSources.contains(group.source()) && !group.isSoonEqual() && group.shouldLog("late eviction")) {
            log.warn(
                    "The cache {} was changed outside of a transaction of its database, so it evicts only after the commit. If the"
                            + " process dies in between, the old value stays until it expires. If the rows are in another DataSource, set {}.data-source",
                    cache,
                    group.propertyPrefix());
        }
    }
}
