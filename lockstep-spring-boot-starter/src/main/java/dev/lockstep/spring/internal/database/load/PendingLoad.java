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
 *   <li>After the method, {@link #needsAnotherRun} checks the remaining connections and decides.
 *   <li>{@link #complete} stores the value if the lookup holds the key's claim.
 * </ol>
 *
 * <p>With the setting {@code strict}, only loads that were observed, in the default schema, are cached.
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

    /** Whether the load has used a JPA entity from before the lookup; null if there were none. */
    private @Nullable BooleanSupplier usedOldEntity;

    /** What nested cached calls have loaded since this load's lookup, which is therefore not too old for it. */
    final Map<Object, @Nullable Object> nestedResults = new HashMap<>(0);

    /** The method that loads; null if the application uses the cache directly. */
    private final @Nullable BeanMethod method;

    /** Whether the method's last run has ended, and its connections are checked. */
    private boolean checked;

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
            usedOldEntity = null;
        } else if (call == null) {
            usedOldEntity = FirstLevelCaches.isJpaContextEmpty() ? null : () -> true;
        } else {
            usedOldEntity = FirstLevelCaches.watchOldEntities(call.arguments());
        }
    }

    /** The loads of this thread whose statements decide what their values depend on. */
    public static List<PendingLoad> verifiedLoads() {
        return loadsOfThread(load -> load.lookup.isVerified());
    }

    /** The loads of this thread for caches with {@code follow=auto}, also those whose values will not be stored. */
    public static List<PendingLoad> autoLoads() {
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

    /** @param reason completes the sentence "A load …" */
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

    private void rejectUnless(boolean passed, Reason reason) {
        if (!passed) {
            reject(reason);
        }
    }

    /** Takes the result of checking a connection, which fails because of either its server or its transaction. */
    private void onChecked(boolean passed) {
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
                connections.check.markIfIdle(connection);
            }
            // Behind a read/write-splitting proxy, this begins a transaction that keeps the statement on the primary.
            // release() and releaseAll() end it.
            connections.prepare(connection);
            rejectUnless(!isStrict() || source.isDefaultSchema(connection), Reason.UNOBSERVED);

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
        rejectUnless(!isStrict(), Reason.UNOBSERVED);
    }

    /**
     * Records that the load used another database. A never-older cache detects concurrent writers by their locks in
     * its own database only, so it cannot cache this value.
     */
    public void onOtherDatabase() {
        usedOtherDatabase = true;
        rejectUnless(!cache.group().isNeverOlder() && !isStrict(), Reason.OTHER_DATABASE);
        if (cache.group().isNeverOlder() && cache.group().shouldLog("other database")) {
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
     * Whether the application's explicit {@code Cache.put} may store its value. That requires an observed query and no unwatched
     * connection, unless {@code fill-on-put=any-load} is set.
     */
    public boolean mayFillOnPut() {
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
    void releaseClaim() {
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
            onChecked(source.mayCacheFrom(connections.check, connection, enlistedConnections.contains(connection)));
        }
        connections.release(connection);
    }

    /** Checks a transaction that is about to commit on this thread during the load, since the value may have been read in it. */
    @SuppressWarnings("ReferenceEquality")
    void onCommit() {
        boolean isOwnTransaction = requiresNew && source.boundConnection() != boundAtLookup;
        ownTransactionCommitted |= isOwnTransaction;
        anyConnectionChecked = true;
        // A REQUIRES_NEW transaction that has bound no new connection of this database ran elsewhere, and cannot be
        // checked.
        onChecked((!requiresNew || isOwnTransaction)
                && source.mayCacheFromBound(connections.check, hadBoundConnection && !isOwnTransaction));
    }

    /** Prevents caching after a rollback during the load, since the value may contain the rolled-back writes. */
    void onRollback() {
        reject(Reason.TRANSACTION);
    }

    /** Checks the connections of a finished run, and returns whether the method must run again, for example because a replica answered. */
    boolean needsAnotherRun(boolean failed) {
        if (checked) {
            return false;
        }
        if (failed) {
            checked = true;
            reject(Reason.TRANSACTION);
        } else {
            checkConnections();
        }
        connections.releaseAll();
        return connections.needsRetry(failed);
    }

    /** Forgets a run whose answer is not used. */
    void restart() {
        connections.restart();
        nestedResults.clear();
        checked = false;
        connectionsToCheck.clear();
        enlistedConnections.clear();
        anyConnectionChecked = false;
        ownTransactionCommitted = false;
        rejection = null;
    }

    /**
     * Caches the value if allowed, after the method has returned on the calling thread. {@code synchronizedLoad} stands for {@code sync =
     * true}.
     */
    public void complete(@Nullable Object value, boolean synchronizedLoad) {
        if (!checked) {
            checkConnections();
        }
        finish(value, synchronizedLoad);
    }

    /** Checks every connection, even after one has failed, since the results also decide whether the caller may get the value. */
    private void checkConnections() {
        checked = true;
        List.copyOf(connectionsToCheck).forEach(this::onConnectionClosing);
        if (requiresNew) {
            rejectUnless(ownTransactionCommitted, Reason.TRANSACTION);
        } else {
            checkCallersContext();
        }
        for (Connection held : unwatchedConnections) {
            onChecked(enlistedConnections.contains(held) || checkUnwatched(held));
        }
        checkOldEntities();
    }

    private void checkOldEntities() {
        rejectUnless(usedOldEntity == null || !usedOldEntity.getAsBoolean(), Reason.OLD_ENTITY);
    }

    /**
     * Checks an unwatched connection, such as that of a request's EntityManager. If no other connection was checked, this one presumably
     * answered the load. Otherwise avoid querying it, since it may be streaming a long result, and require that no connection is suspected
     * of leading to a replica.
     */
    private boolean checkUnwatched(Connection held) {
        if (!anyConnectionChecked) {
            return source.mayCacheFrom(connections.check, held, OpenConnections.isInTransaction(held));
        }
        connections.checkIfUnverified(held);
        // mayKeepWhatWasReadByAnyConnection() is false after any recent sign that reads reach a replica.
        return !source.hasOtherServers() && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /**
     * Decides for a method without REQUIRES_NEW. There are three cases: a connection is bound, and is checked now; the load's connections
     * were checked already; or no query was observed at all.
     */
    private void checkCallersContext() {
        if (hadBoundConnection || (source.supportsServerCheck() && source.boundConnection() != null)) {
            onChecked(source.mayCacheFromBound(connections.check, hadBoundConnection));
            if (lookup.isVerified() && !source.recordsBoundConnection()) {
                markUnobserved(
                        "ran in a transaction whose queries Lockstep cannot observe. Configure the transaction manager"
                                + " with the cache's DataSource bean");
            }
        } else if (anyConnectionChecked) {
            rejectUnless(!(isStrict() && source.isInUnrelatedTransaction()), Reason.OTHER_DATABASE);
        } else if (source.isInUnrelatedTransaction()) {
            reject(Reason.OTHER_DATABASE);
        } else if (!unwatchedConnections.isEmpty()) {
            rejectUnless(source.caches().mayKeepWhatWasReadByAnyConnection(), Reason.REPLICA);
        } else {
            checkOldEntities(); // which would explain why there was no query
            rejectUnless(rejection != null || mayCacheUnobservedLoad(), Reason.UNOBSERVED);
        }
    }

    private boolean mayCacheUnobservedLoad() {
        boolean strict = isStrict();
        // With follow=auto, the cache has its own warning.
        if ((strict || (source.supportsServerCheck() && !cache.group().settings.followsAuto()))
                && cache.group().shouldLog("unseen load")) {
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
        return !strict && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /** Caches the value if allowed, after the method has finished on another thread, whose queries could not be observed. */
    public void completeAsync(@Nullable Object value) {
        markUnobserved("completed on another thread, where Lockstep cannot observe its queries. Return the value"
                + " instead of a future");
        usedOldEntity = null; // checked when the method returned; the session belongs to that thread
        rejectUnless(
                rejection != null || (!source.routesReadsToReplicas() && mayCacheUnobservedLoad()), Reason.UNOBSERVED);
        finish(value, false);
    }

    private void finish(@Nullable Object value, boolean synchronizedLoad) {
        ScopedValue.where(ENCODING, this).run(() -> fillAndClose(value, synchronizedLoad));
    }

    private void fillAndClose(@Nullable Object value, boolean synchronizedLoad) {
        try (lookup) {
            if (!lookup.mayFill()) {
                return;
            }
            if (rejection == null && usedOldEntity != null && value != null) {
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
