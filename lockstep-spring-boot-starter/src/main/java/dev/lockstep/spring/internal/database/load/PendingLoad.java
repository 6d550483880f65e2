package dev.lockstep.spring.internal.database.load;

import dev.lockstep.readthrough.Lookup;
import dev.lockstep.readthrough.PrimaryCheck;
import dev.lockstep.spring.internal.cache.common.BeanMethod;
import dev.lockstep.spring.internal.database.group.CacheGroup;
import dev.lockstep.spring.internal.database.group.UnstoredLoads.Reason;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.key.ResolvedKey;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.sql.Connection;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A cache miss whose value an application method is loading. This class observes the method's connections and transactions, to cache the
 * value only if it is committed data from the primary, read after the cache lookup. Not thread-safe.
 *
 * <ol>
 *   <li>Before the method, {@link #checkTransaction} rejects a transaction that may have writes or an old snapshot.
 *   <li>During the method, the {@code on...} callbacks <em>check</em> each connection on commit or close: they query which server it leads
 *       to, and whether it saw the latest committed data.
 *   <li>After the method, {@link #endRun} checks the remaining connections, and decides whether the method must run again.
 *   <li>{@link #complete} stores the value if the lookup holds the key's claim, and no step has set a {@link #rejection}.
 * </ol>
 *
 * <p>With the setting {@code strict}, a load is also rejected unless its queries were observed, and ran in the default schema.
 */
public final class PendingLoad {

    private static final Logger log = LoggerFactory.getLogger(PendingLoad.class);

    private static final int MAX_NESTED_RESULTS = 10_000;

    /** The load whose value this thread is encoding. A serializer may run queries for lazy associations. */
    private static final ScopedValue<PendingLoad> ENCODING = ScopedValue.newInstance();

    final LoadTarget cache;
    final ResolvedKey key;
    private final Lookup<Object> lookup;
    public final ValueSource source;
    public final LoadConnections connections;
    /** The holder of the connection that was bound at the lookup; null if there was none. */
    private final @Nullable Object boundAtLookup;
    /** Whether the thread had a bound connection before the lookup, which may have an older snapshot. */
    private final boolean hadBoundConnection;

    private final boolean requiresNew;
    private final Set<Connection> connectionsToCheck = Collections.newSetFromMap(new IdentityHashMap<>(2));
    /** The unwatched connections that the thread held at the lookup, which the method may use unnoticed. */
    private final List<Connection> unwatchedConnections;

    /** The connections that were in a transaction when the load got them. */
    private final Set<Connection> enlistedConnections = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean usedUnwatched;
    private boolean usedOtherDatabase;
    private volatile boolean isQuerying;
    private final AtomicInteger queryCount = new AtomicInteger();
    private boolean anyConnectionChecked;
    private boolean ownTransactionCommitted;
    /** Why the value may be stale or uncommitted; null while nothing suggests that. */
    private @Nullable Reason rejection;

    /** Tells whether the load has used a JPA entity from before the lookup; null if there is no such entity to watch. */
    private @Nullable BooleanSupplier oldEntityWatch;

    /** What nested cached calls have loaded since this load's lookup, which is therefore not too old for it. */
    final Map<Object, @Nullable Object> nestedResults = new HashMap<>(0);

    /** The method that loads; null if the application uses the cache directly. */
    private final @Nullable BeanMethod method;

    /** Whether the method's last run has ended, and its connections are checked. */
    private boolean isRunChecked;

    /**
     * Created after the lookup, and before anything is loaded.
     *
     * @param call null if the application loads by itself, after its own {@code Cache.get}
     * @param requiresNew whether the method runs in a transaction of its own, by its annotation
     */
    public PendingLoad(
            LoadTarget cache,
            ResolvedKey key,
            Lookup<Object> lookup,
            ValueSource source,
            @Nullable CachedCall call,
            boolean requiresNew) {
        this.cache = cache;
        this.key = key;
        method = call == null ? null : call.method();
        this.lookup = lookup;
        this.source = source;
        boundAtLookup = source.boundConnection();
        hadBoundConnection = boundAtLookup != null;
        this.requiresNew = requiresNew;
        connections = new LoadConnections(cache, source, requiresNew);
        unwatchedConnections = isInTransaction() ? List.of() : source.unwatchedConnections();
        if (requiresNew || !hasClaim()) {
            oldEntityWatch = null;
        } else if (call == null) { // the inputs of a manual load are unknown, so any old entity counts as used
            oldEntityWatch = FirstLevelCaches.isJpaContextEmpty() ? null : () -> true;
        } else {
            oldEntityWatch = FirstLevelCaches.watchOldEntities(call.arguments());
        }
    }

    /** The loads of this thread whose SQL a followed cache records, to find out or verify which rows their values depend on. */
    public static List<PendingLoad> recordedLoads() {
        return loadsOfThread(load -> load.lookup.isVerified());
    }

    /** The loads of this thread for caches with {@code follow=auto}, also those whose values will not be stored. */
    public static List<PendingLoad> autoFollowLoads() {
        return loadsOfThread(load -> load.cache.group().settings.followsAuto());
    }

    private static List<PendingLoad> loadsOfThread(Predicate<PendingLoad> filter) {
        List<PendingLoad> loads = new ArrayList<>(0);
        CachedCall.forEachLoad(loads::add);
        if (ENCODING.isBound()) {
            loads.add(ENCODING.get());
        }
        loads.removeIf(filter.negate());
        return loads;
    }

    /** Returns a view of the connection whose statements count for this load. */
    public Connection observe(Connection connection) {
        return lookup.observe(connection);
    }

    /** Tells a followed cache that its record of this load's SQL is incomplete. The reason completes the sentence "A load …". */
    public void markUnobserved(String reason) {
        lookup.markUnobserved(reason);
    }

    private boolean isStrict() {
        return cache.group().settings.strict();
    }

    /** Keeps the value from being cached. The first reason counts. */
    void reject(Reason reason) {
        rejection = rejection == null ? reason : rejection;
    }

    private void rejectIf(boolean condition, Reason reason) {
        if (condition) {
            reject(reason);
        }
    }

    /** Rejects the value if the check of a connection has failed. If the primary answered, the cause must be the transaction. */
    private void rejectUnlessPassed(boolean passed) {
        if (!passed) {
            reject(connections.check.outcome() == PrimaryCheck.Outcome.PRIMARY ? Reason.TRANSACTION : Reason.REPLICA);
        }
    }

    /** Whether each query of the cache's database increments {@link #queryCount}. */
    boolean seesAllQueries() {
        return source.supportsServerCheck()
                && !usedUnwatched
                && unwatchedConnections.isEmpty()
                && (requiresNew || !hadBoundConnection);
    }

    void rememberNested(Object key, @Nullable Object result) {
        if (nestedResults.size() < MAX_NESTED_RESULTS || nestedResults.containsKey(key)) {
            nestedResults.put(key, result);
        }
    }

    boolean isFor(CacheGroup other, ResolvedKey otherKey) {
        return cache.group() == other && key.isSameEntry(otherKey);
    }

    /** Checks the caller's transaction before the load. Returns false if the value will certainly not be cached. */
    public boolean checkTransaction() {
        boolean usesCallersConnection = hadBoundConnection && !requiresNew;
        // A transaction that has run no statement yet has no snapshot, and so is safe.
        if (usesCallersConnection && source.markIfIdle(connections.check, isStrict())) {
            return true;
        }
        return (!usesCallersConnection || source.mayCacheFromBound(connections.check, /* predatesLookup= */ true))
                && !source.isInStaleExternalTransaction();
    }

    /** Called before each statement. A connection in a Spring transaction is checked at the commit or the method's end; any other on close. */
    @SuppressWarnings("ReferenceEquality")
    public void onStatement(ValueSource statementSource, Connection connection, boolean isEnlisted) {
        if (statementSource == source) {
            queryCount.incrementAndGet();
            isQuerying = true;
            if (isEnlisted && enlistedConnections.add(connection) && hasClaim()) {
                connections.check.markIfIdle(connection); // an idle transaction has no snapshot from before the lookup
            }
            connections.pinIfBehindProxy(connection);
            rejectIf(isStrict() && !source.isDefaultSchema(connection), Reason.UNOBSERVED);

            if (isEnlisted || !isInTransaction()) {
                connectionsToCheck.add(connection);
            }
        }
    }

    /** Records a connection that the load takes beside that of its transaction. */
    public void addConnectionToCheck(Connection other) {
        connectionsToCheck.add(other);
    }

    /** Records a connection whose statements cannot be seen. */
    public void onUnwatchedConnection() {
        usedUnwatched = true;
        markUnobserved("used a second connection pool, whose queries Lockstep cannot observe. Query the cache's"
                + " DataSource");
        rejectIf(isStrict(), Reason.UNOBSERVED);
    }

    /** Records a query of another database. A never-older cache rejects the value, since it sees writers' locks only in its own. */
    public void onOtherDatabase() {
        usedOtherDatabase = true;
        rejectIf(cache.group().isNeverOlder() || isStrict(), Reason.OTHER_DATABASE);
        if (cache.group().isNeverOlder() && cache.group().tryMarkLogged("other database")) {
            log.warn(
                    "A value was not stored in the cache '{}', because it was read from a different database"
                            + " than the one configured for the cache. If that is intended, set {}.data-source"
                            + " to the DataSource that the method queries",
                    cache.name(),
                    cache.group().propertyPrefix());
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

    /**
     * Checks the connections of a manual load, and returns whether its {@code Cache.put} may store the value. Unless
     * {@code fill-on-put=any-load} is set, the load must have queried the cache's database, and only over watched connections.
     */
    public boolean verifyForPut() {
        if ((queryCount() == 0 || usedUnwatched || usedOtherDatabase)
                && !cache.group().fillsOnPutAfterAnyLoad()) {
            return false;
        }
        checkConnections();
        connections.releaseAll();
        return rejection == null;
    }

    public boolean hasClaim() {
        return lookup.mayFill();
    }

    /** Releases the claim without touching the connections, so any thread may call it. */
    public void releaseClaim() {
        lookup.close();
    }

    private boolean isInTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive() && source.boundConnection() != null;
    }

    /** Checks which server answered the method, just before this connection goes back to its pool. */
    public void onConnectionClosing(Connection connection) {
        isQuerying = false;
        if (connectionsToCheck.remove(connection)) {
            anyConnectionChecked = true;
            boolean predatesLookup = enlistedConnections.contains(connection);
            rejectUnlessPassed(source.mayCacheFrom(connections.check, connection, predatesLookup));
        }
        connections.release(connection);
    }

    /** Checks a transaction that is about to commit on this thread during the load, since the value may have been read in it. */
    @SuppressWarnings("ReferenceEquality")
    void onCommit() {
        boolean isOwnTransaction = requiresNew && source.boundConnection() != boundAtLookup;
        ownTransactionCommitted |= isOwnTransaction;
        anyConnectionChecked = true;
        // A REQUIRES_NEW transaction that has bound no new connection ran on another database, and cannot be checked.
        boolean ranElsewhere = requiresNew && !isOwnTransaction;
        boolean predatesLookup = hadBoundConnection && !isOwnTransaction;
        rejectUnlessPassed(!ranElsewhere && source.mayCacheFromBound(connections.check, predatesLookup));
    }

    /** Prevents caching after a rollback during the load, since the value may contain the rolled-back writes. */
    void onRollback() {
        reject(Reason.TRANSACTION);
    }

    /** Checks the connections of a finished run, and returns whether the method must run again, for example because a replica answered. */
    boolean endRun(boolean failed) {
        if (isRunChecked) {
            return false;
        }
        if (failed) {
            isRunChecked = true;
            reject(Reason.TRANSACTION);
        } else {
            checkConnections();
        }
        connections.releaseAll();
        return connections.decideRetry(failed);
    }

    /** Forgets a run whose answer is not used. */
    void restart() {
        connections.restart();
        nestedResults.clear();
        isRunChecked = false;
        connectionsToCheck.clear();
        enlistedConnections.clear();
        anyConnectionChecked = false;
        ownTransactionCommitted = false;
        rejection = null;
    }

    /** Caches the value if allowed, after the method has returned on the calling thread. A synchronized load has {@code sync = true}. */
    public void complete(@Nullable Object value, boolean synchronizedLoad) {
        if (!isRunChecked) {
            checkConnections();
        }
        finish(value, synchronizedLoad);
    }

    /** Checks every connection, even after one has failed, since the results also decide whether the caller may get the value. */
    private void checkConnections() {
        isRunChecked = true;
        List.copyOf(connectionsToCheck).forEach(this::onConnectionClosing);
        if (requiresNew) {
            rejectIf(!ownTransactionCommitted, Reason.TRANSACTION);
        } else {
            checkCallersContext();
        }
        for (Connection unwatched : unwatchedConnections) {
            boolean wasChecked = enlistedConnections.contains(unwatched); // its statements were reported after all
            rejectUnlessPassed(wasChecked || checkUnwatched(unwatched));
        }
        checkOldEntities();
    }

    private void checkOldEntities() {
        rejectIf(oldEntityWatch != null && oldEntityWatch.getAsBoolean(), Reason.OLD_ENTITY);
    }

    /**
     * Checks an unwatched connection, such as that of a request's EntityManager. If no other connection was checked, this one presumably
     * answered the load. Otherwise avoid querying it, since it may be streaming a long result, and require that no connection is suspected
     * of leading to a replica.
     */
    private boolean checkUnwatched(Connection unwatched) {
        if (!anyConnectionChecked) {
            return source.mayCacheFrom(connections.check, unwatched, OpenConnections.isInTransaction(unwatched));
        }
        connections.checkIfUnverified(unwatched);
        // mayKeepWhatWasReadByAnyConnection() is false after any recent sign that reads reach a replica.
        return !source.hasOtherServers() && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /** For a method without REQUIRES_NEW: checks the bound connection, or else judges by what is known of the load's other connections. */
    private void checkCallersContext() {
        if (hadBoundConnection || (source.supportsServerCheck() && source.boundConnection() != null)) {
            rejectUnlessPassed(source.mayCacheFromBound(connections.check, hadBoundConnection));
            if (lookup.isVerified() && !source.recordsBoundConnection()) {
                markUnobserved(
                        "ran in a transaction whose queries Lockstep cannot observe. Configure the transaction manager"
                                + " with the cache's DataSource bean");
            }
        } else if (anyConnectionChecked) {
            rejectIf(isStrict() && source.isInUnrelatedTransaction(), Reason.OTHER_DATABASE);
        } else if (source.isInUnrelatedTransaction()) {
            reject(Reason.OTHER_DATABASE);
        } else if (!unwatchedConnections.isEmpty()) {
            rejectIf(!source.caches().mayKeepWhatWasReadByAnyConnection(), Reason.REPLICA);
        } else {
            checkOldEntities(); // which would explain why there was no query
            onNoQueryObserved();
        }
    }

    /** Warns once, and rejects the value if the cache is strict, or if the unseen connection may have led to a replica. */
    private void onNoQueryObserved() {
        if (rejection != null) {
            return;
        }
        boolean strict = isStrict();
        // With follow=auto, the cache has its own warning.
        if ((strict || (source.supportsServerCheck() && !cache.group().settings.followsAuto()))
                && cache.group().tryMarkLogged("unseen load")) {
            log.warn(
                    "Lockstep detected no database query while a value for the cache '{}' was being loaded. {}"
                            + " {}.strict=true. Run the query on the calling"
                            + " thread, using JdbcTemplate, JPA, MyBatis or a @Transactional method. If the values do not come"
                            + " from a database, set database=none for this cache, which also lets @CachePut store"
                            + " them",
                    cache.name(),
                    strict
                            ? "Such values may be stale, and are not cached because you set"
                            : "Such values may be stale, but are cached unless you set",
                    cache.group().propertyPrefix());
        }
        rejectIf(strict || !source.caches().mayKeepWhatWasReadByAnyConnection(), Reason.UNOBSERVED);
    }

    /** Caches the value if allowed, after the method has finished on another thread, whose queries could not be observed. */
    public void completeAsync(@Nullable Object value) {
        markUnobserved("completed on another thread, where Lockstep cannot observe its queries. Return the value"
                + " instead of a future");
        oldEntityWatch = null; // checked when the method returned; the session belongs to that thread
        rejectIf(source.routesReadsToReplicas(), Reason.UNOBSERVED);
        onNoQueryObserved();
        finish(value, /* synchronizedLoad= */ false);
    }

    private void finish(@Nullable Object value, boolean synchronizedLoad) {
        ScopedValue.where(ENCODING, this).run(() -> fillAndClose(value, synchronizedLoad));
    }

    private void fillAndClose(@Nullable Object value, boolean synchronizedLoad) {
        try (lookup) {
            if (!lookup.mayFill()) {
                return;
            }
            if (rejection == null && oldEntityWatch != null && value != null) {
                cache.resolver().springFormat().encode(value); // a serializer may load lazy associations
                checkOldEntities();
            }
            cache.group().unstoredLoads.record(cache.name(), method, rejection);
            if (rejection == null) {
                lookup.fill(value, cache.expiryOf(key, value, synchronizedLoad));
            }
        }
    }

    /** Releases the claim without a value. */
    public void abandon() {
        connections.releaseAll();
        lookup.close();
    }
}
