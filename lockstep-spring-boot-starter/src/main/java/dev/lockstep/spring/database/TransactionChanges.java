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
 * What the current transaction changes in the caches: gathered while it runs, and told to all of them together just before its commit,
 * by {@link CommitHook}. Spring keeps it with the transaction, also while another one takes its place.
 */
final class TransactionChanges implements TransactionSynchronization {

    private static final Logger log = LoggerFactory.getLogger(TransactionChanges.class);

    /** Stands for all keys. */
    private static final Object ALL = new Object();

    private final Map<Source, Changes> changes = new LinkedHashMap<>();
    private final Map<DatabaseCache, Set<Object>> keys = new LinkedHashMap<>();
    private final Set<Source> told = new HashSet<>();
    private @Nullable RuntimeException refusal;

    /** Those of the current transaction; null if there are none. */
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

    /** Those of the current transaction; null if there is no transaction. */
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

    /** @param key null if it is the whole cache */
    void add(DatabaseCache cache, @Nullable Object key) {
        Source source = cache.source();
        Changes all = changes.computeIfAbsent(source, any -> new Changes());
        cache.addTo(all, key);
        keys.computeIfAbsent(cache, any -> new LinkedHashSet<>()).add(key == null ? ALL : key);
        told.remove(source);
    }

    /** A cache cannot take a change, so that the transaction must not commit, even if its caller catches the failure. */
    void refuse(RuntimeException cause) {
        refusal = cause;
    }

    boolean has(DatabaseCache cache, Object key) {
        Changes all = changes.get(cache.source());
        return all != null && all.has(cache.values(), key);
    }

    /** The last thing before the commit. */
    void beforeCommit() throws SQLException {
        if (refusal != null) {
            throw new SQLException(refusal.getMessage(), refusal);
        }
        for (Map.Entry<Source, Changes> one : changes.entrySet()) {
            if (one.getKey().beforeCommit(one.getValue())) {
                told.add(one.getKey());
            }
        }
    }

    /** What has to be done after the commit, or can still be done. */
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
                    all.afterwards();
                }
            } catch (RuntimeException e) {
                log.error("The eviction after a commit failed: {} may show older values until they expire", all, e);
            }
        });
        keys.forEach((cache, some) -> {
            if (!told.contains(cache.source())) {
                cache.wasToldLate();
            }
            some.forEach(key -> cache.evictPlain(key == ALL ? null : key));
        });
    }
}
