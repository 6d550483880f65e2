package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Changes;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * What the current transaction changes in the caches. {@link CommitHook} reports the changes together just before the commit. Spring
 * keeps this object with the transaction, also while that is suspended.
 */
final class TransactionChanges implements TransactionSynchronization {

    private static final Logger log = LoggerFactory.getLogger(TransactionChanges.class);

    private final Map<ValueSource, Changes> changes = new LinkedHashMap<>();
    private final Map<DatabaseCache, Set<Runnable>> plainEvictions = new LinkedHashMap<>();
    private final Set<ValueSource> told = new HashSet<>();
    private @Nullable RuntimeException refusal;

    /** The changes of the current transaction; null if there are none. */
    static @Nullable TransactionChanges find() {
        if (TransactionSynchronizationManager.isSynchronizationActive()) {
            for (TransactionSynchronization one : TransactionSynchronizationManager.getSynchronizations()) {
                if (one instanceof TransactionChanges known) {
                    return known;
                }
            }
        }
        return null;
    }

    /** The changes of the current transaction; null if there is no transaction. */
    static @Nullable TransactionChanges findOrBegin() {
        TransactionChanges known = find();
        if (known == null
                && TransactionSynchronizationManager.isSynchronizationActive()
                && TransactionSynchronizationManager.isActualTransactionActive()) {
            known = new TransactionChanges();
            TransactionSynchronizationManager.registerSynchronization(known);
        }
        return known;
    }

    void add(DatabaseCache cache, Eviction eviction) {
        ValueSource source = cache.source();
        Changes all = changes.computeIfAbsent(source, any -> new Changes());
        eviction.addTo(all, cache.values());
        Set<Runnable> plain = plainEvictions.computeIfAbsent(cache, any -> new LinkedHashSet<>());
        if (eviction.plain() != null) {
            plain.add(eviction.plain());
        }
        told.remove(source);
    }

    /** Blocks the commit since a cache could not take a change, even if the caller catches the failure. */
    void refuse(RuntimeException cause) {
        refusal = cause;
    }

    boolean has(DatabaseCache cache, ResolvedKey key) {
        Changes all = changes.get(cache.source());
        return all != null && all.has(cache.values().in(key.namespace()), key.structured());
    }

    void beforeCommit() throws SQLException {
        if (refusal != null) {
            throw new SQLException(refusal.getMessage(), refusal);
        }
        for (Map.Entry<ValueSource, Changes> one : changes.entrySet()) {
            if (one.getKey().beforeCommit(one.getValue())) {
                told.add(one.getKey());
            }
        }
    }

    /** Deletes the keys of soon-equal caches, and those that were not reported before the commit. */
    @Override
    public void afterCompletion(int status) {
        if (status == STATUS_ROLLED_BACK) {
            return;
        }
        changes.forEach((source, all) -> {
            try {
                if (told.contains(source)) {
                    all.afterCommit();
                } else {
                    all.committed();
                }
            } catch (RuntimeException e) {
                log.error("The eviction after a commit failed: {} may show older values until they expire", all, e);
            }
        });
        plainEvictions.forEach((cache, some) -> {
            if (status == STATUS_COMMITTED && !told.contains(cache.source())) {
                cache.wasToldLate();
            }
            some.forEach(cache::evictPlain);
        });
    }
}
