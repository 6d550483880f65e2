package dev.lockstep.spring.database;

import dev.lockstep.readthrough.Lookup;
import java.sql.Connection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A cache miss whose value a method of the application is loading. It observes the method's connections and transactions, and caches the
 * value only if that is committed data from the primary, no older than the lookup.
 *
 * <p>The lookup may hold the key's <em>claim</em>, the exclusive right to fill it. An <em>unwatched</em> connection is one whose statements
 * are not reported to this load. Not thread-safe.
 */
final class PendingLoad {

    private static final Logger log = LoggerFactory.getLogger(PendingLoad.class);

    final DatabaseCache cache;
    final ResolvedKey key;
    private final Lookup<Object> lookup;
    final ValueSource source;
    final LoadConnections connections;
    private final @Nullable Object boundAtLookup;
    /** Whether the thread had a bound connection before the lookup, which may have an older snapshot. */
    private final boolean predatesLookup;

    private final boolean requiresNew;
    private final Set<Connection> uncheckedConnections = Collections.newSetFromMap(new IdentityHashMap<>(2));
    private final List<Connection> unwatchedConnections;

    /** The connections that were in a transaction when the load got them. */
    private final Set<Connection> enlisted = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean usedUnwatched;
    private volatile boolean isQuerying;
    private final AtomicInteger queryCount = new AtomicInteger();
    private boolean anyConnectionChecked;
    private boolean ownTransactionCommitted;
    /** Set once anything suggests that the value may be stale or uncommitted. */
    private boolean tainted;

    /** Null until the method's last run has ended. */
    private @Nullable Boolean cacheable;

    /**
     * Created after the lookup, and before anything is loaded.
     *
     * @param requiresNew whether the method runs in a transaction of its own, by its annotation
     */
    PendingLoad(DatabaseCache cache, ResolvedKey key, Lookup<Object> lookup, ValueSource source, boolean requiresNew) {
        this.cache = cache;
        this.key = key;
        this.lookup = lookup;
        this.source = source;
        boundAtLookup = source.boundConnection();
        predatesLookup = boundAtLookup != null;
        this.requiresNew = requiresNew;
        connections = new LoadConnections(cache, source, requiresNew);
        unwatchedConnections = isInTransaction() ? List.of() : source.unwatchedConnections();
    }

    boolean isFor(DatabaseCache other, ResolvedKey otherKey) {
        return cache.group == other.group && key.isSameEntry(otherKey);
    }

    /** Checks the caller's transaction before the load. Returns false if the value will certainly not be cached. */
    boolean checkTransaction() {
        boolean usesCallersConnection = predatesLookup && !requiresNew;
        if (usesCallersConnection && source.markIfIdle(connections.check, cache.group.settings.strict())) {
            return true;
        }
        return (!usesCallersConnection || source.mayCacheFromBound(connections.check, true))
                && !source.isInStaleExternalTransaction();
    }

    /** Records a statement's connection. That of a transaction is checked at its commit or the method's end. */
    void onStatement(ValueSource statementSource, Connection connection, boolean isEnlisted) {
        if (statementSource == source) {
            queryCount.incrementAndGet();
            isQuerying = true;
            if (isEnlisted && enlisted.add(connection) && hasClaim()) {
                connections.check.markIfIdle(connection);
            }
            connections.prepare(connection);
            tainted |= cache.group.settings.strict() && !source.isDefaultSchema(connection);

            if (isEnlisted || !isInTransaction()) {
                uncheckedConnections.add(connection);
            }
        }
    }

    /** Records a connection that the load takes beside that of its transaction. */
    void addUncheckedConnection(Connection other) {
        uncheckedConnections.add(other);
    }

    /** Records a connection whose statements cannot be seen. */
    void onUnwatchedConnection() {
        usedUnwatched = true;
        tainted |= cache.group.settings.strict();
    }

    /** The locks of a never-older cache do not cover another database. A soon-equal cache needs none. */
    void onOtherDatabase() {
        onUnwatchedConnection();
        if (cache.isNeverOlder()) {
            tainted = true;
            if (cache.group.shouldLog("other database")) {
                log.warn(
                        "A value of the cache {} is not cached, since its load used another database than the cache's."
                                + " If its rows are there, name that DataSource in {}.data-source",
                        cache.getName(),
                        cache.group.propertyPrefix());
            }
        }
    }

    /** How many statements were observed. Thread-safe. */
    int queryCount() {
        return queryCount.get();
    }

    /** Whether the load holds the connection of its last statement. Thread-safe. */
    boolean isQuerying() {
        return isQuerying;
    }

    /** Whether the value of the application's own put counts as loaded, and as committed. */
    boolean mayFillOnPut() {
        if ((queryCount() == 0 || usedUnwatched) && !cache.group.fillsOnPutAfterAnyLoad()) {
            return false;
        }
        cacheable = checkCacheable();
        connections.releaseAll();
        return cacheable;
    }

    boolean hasClaim() {
        return lookup.mayFill();
    }

    /** As {@link #abandon}, from another thread than the load's. */
    void releaseClaim() {
        lookup.close();
    }

    private boolean isInTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive() && source.boundConnection() != null;
    }

    /** Checks which server answered the method, just before this connection goes back to its pool. */
    void onConnectionClosing(Connection connection) {
        isQuerying = false;
        if (uncheckedConnections.remove(connection)) {
            anyConnectionChecked = true;
            tainted |= !source.mayCacheFrom(connections.check, connection, enlisted.contains(connection));
        }
        connections.release(connection);
    }

    /** A transaction that began after the lookup is about to commit on this thread: the value may come from there. */
    void onCommit() {
        boolean isOwnTransaction = requiresNew && source.boundConnection() != boundAtLookup;
        ownTransactionCommitted |= isOwnTransaction;
        anyConnectionChecked = true;
        // The writers' locks do not cover a transaction in another database, or on a replica.
        tainted |= (requiresNew && !isOwnTransaction)
                || !source.mayCacheFromBound(connections.check, predatesLookup && !isOwnTransaction);
    }

    /** A transaction was rolled back meanwhile, and what it had written may be in the value. */
    void onRollback() {
        tainted = true;
    }

    /** Checks the connections of a finished run, and returns whether the method must run again. */
    boolean needsAnotherRun(boolean failed) {
        if (cacheable != null) {
            return false;
        }
        cacheable = !failed && checkCacheable();
        connections.releaseAll();
        return connections.needsRetry(failed);
    }

    /** Forgets a run whose answer is not used. */
    void restart() {
        connections.restart();
        cacheable = null;
        uncheckedConnections.clear();
        enlisted.clear();
        anyConnectionChecked = false;
        ownTransactionCommitted = false;
        tainted = false;
    }

    /** The method has returned on the thread that called it. */
    void complete(@Nullable Object value, boolean synchronizedLoad) {
        finish(value, synchronizedLoad, cacheable == null ? checkCacheable() : cacheable);
    }

    /** Checks every connection, even after one has failed, since the results also decide whether the caller may get the value. */
    private boolean checkCacheable() {
        List.copyOf(uncheckedConnections).forEach(this::onConnectionClosing);
        boolean passed = requiresNew ? ownTransactionCommitted : checkCallersContext();
        for (Connection held : unwatchedConnections) {
            passed &= enlisted.contains(held) || checkUnwatched(held);
        }
        return passed && !tainted;
    }

    /**
     * A connection that predates the load may have answered it, such as that of a request's EntityManager. If the load used another one,
     * this one is rarely queried, since it may be streaming a long result.
     */
    private boolean checkUnwatched(Connection held) {
        if (!anyConnectionChecked) {
            return source.mayCacheFrom(connections.check, held, OpenConnections.isInTransaction(held));
        }
        connections.checkIfUnverified(held);
        return !source.hasOtherServers() && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    private boolean checkCallersContext() {
        boolean held = predatesLookup || (source.supportsServerCheck() && source.boundConnection() != null);
        if (held) {
            return source.mayCacheFromBound(connections.check, predatesLookup);
        }
        if (anyConnectionChecked) {
            return !(cache.group.settings.strict() && source.isInUnrelatedTransaction());
        }
        return !tainted
                && !source.isInUnrelatedTransaction()
                && (unwatchedConnections.isEmpty()
                        ? mayCacheUnobservedLoad()
                        : source.caches().mayKeepWhatWasReadByAnyConnection());
    }

    private boolean mayCacheUnobservedLoad() {
        boolean strict = cache.group.settings.strict();
        if ((strict || source.supportsServerCheck()) && cache.group.shouldLog("unseen load")) {
            log.warn(
                    "Lockstep saw no query in a load of the cache {}, so it cannot tell whether the value is current. {} {}.strict=true."
                            + " To have a load checked, query on the calling thread, by JdbcTemplate, JPA, MyBatis or in a @Transactional method",
                    cache.getName(),
                    strict ? "Such values are not cached, because of" : "Such values are cached, unless you set",
                    cache.group.propertyPrefix());
        }
        return !strict && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /** The method has finished on another thread, whose transactions were not watched. */
    void completeAsync(@Nullable Object value) {
        boolean isRefused = predatesLookup && !requiresNew && Boolean.FALSE.equals(cacheable);
        finish(value, false, !tainted && !isRefused && !source.routesReadsToReplicas() && mayCacheUnobservedLoad());
    }

    private void finish(@Nullable Object value, boolean synchronizedLoad, boolean shouldCache) {
        try (lookup) {
            if (shouldCache && lookup.mayFill()) {
                lookup.fill(value, cache.expiryOf(key, value, synchronizedLoad));
            }
        }
    }

    /** Releases the claim without a value. */
    void abandon() {
        connections.releaseAll();
        lookup.close();
    }
}
