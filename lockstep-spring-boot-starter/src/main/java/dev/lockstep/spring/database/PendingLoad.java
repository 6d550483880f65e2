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

/** A value that a method of the application is loading, and any right to keep it for others. Belongs to one thread at a time. */
final class PendingLoad {

    private static final Logger log = LoggerFactory.getLogger(PendingLoad.class);

    final DatabaseCache cache;
    final ResolvedKey key;
    private final Lookup<Object> lookup;
    final ValueSource source;
    final LoadConnections connections;
    private final @Nullable Object connection;
    private final boolean older;
    private final boolean apart;
    private final Set<Connection> unasked = Collections.newSetFromMap(new IdentityHashMap<>(2));
    private final List<Connection> unwatched;

    /** The connections that were in a transaction when the load got them. */
    private final Set<Connection> enlisted = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean tookUnwatched;
    private volatile boolean isQuerying;
    private final AtomicInteger queries = new AtomicInteger();
    private boolean asked;
    private boolean wasApart;
    private boolean doubtful;

    /** Null until the method's last run has ended. */
    private @Nullable Boolean mayKeep;

    /**
     * Begins when the key was looked up, and before anything is loaded.
     *
     * @param apart whether that will happen in a transaction of its own, as the method's annotation says
     */
    PendingLoad(DatabaseCache cache, ResolvedKey key, Lookup<Object> lookup, ValueSource source, boolean apart) {
        this.cache = cache;
        this.key = key;
        this.lookup = lookup;
        this.source = source;
        connection = source.inUse();
        older = connection != null;
        this.apart = apart;
        connections = new LoadConnections(cache, source, apart);
        unwatched = isInTransaction() ? List.of() : source.unwatched();
    }

    boolean isFor(DatabaseCache other, ResolvedKey otherKey) {
        return cache.group == other.group && key.isSameEntry(otherKey);
    }

    /** Checks the caller's transaction before the load. Returns false if the value will certainly not be cached. */
    boolean checkTransaction() {
        boolean usesCallersConnection = older && !apart;
        if (usesCallersConnection && source.markIfIdle(connections.check, cache.group.settings.strict())) {
            return true;
        }
        return (!usesCallersConnection || source.mayShow(connections.check, true))
                && !source.isInStaleExternalTransaction();
    }

    /** Records a statement's connection. That of a transaction is checked at its commit or the method's end. */
    void uses(ValueSource of, Connection used, boolean isEnlisted) {
        if (of == source) {
            queries.incrementAndGet();
            isQuerying = true;
            if (isEnlisted && enlisted.add(used) && hasClaim()) {
                connections.check.markIfIdle(used);
            }
            connections.prepare(used);
            doubtful |= cache.group.settings.strict() && !source.isDefaultSchema(used);

            if (isEnlisted || !isInTransaction()) {
                unasked.add(used);
            }
        }
    }

    /** Records a connection that the load takes beside that of its transaction. */
    void addUncheckedConnection(Connection other) {
        unasked.add(other);
    }

    /** Records a connection whose statements cannot be seen. */
    void usesUnwatched() {
        tookUnwatched = true;
        doubtful |= cache.group.settings.strict();
    }

    /** The locks of a never-older cache do not cover another database. A soon-equal cache needs none. */
    void usesOtherDatabase() {
        usesUnwatched();
        if (cache.isNeverOlder()) {
            doubtful = true;
            if (cache.group.shouldLog("other database")) {
                log.warn(
                        "A value of the cache {} is not cached, since its load used another database than the cache's."
                                + " If its rows are there, name that DataSource in {}.data-source",
                        cache.getName(),
                        cache.group.property());
            }
        }
    }

    /** How many statements were seen. Any thread may ask. */
    int queries() {
        return queries.get();
    }

    /** Whether the load holds the connection of its last statement. Any thread may ask. */
    boolean isQuerying() {
        return isQuerying;
    }

    /** Whether the value of the application's own put counts as loaded, and as committed. */
    boolean mayFillOnPut() {
        if ((queries() == 0 || tookUnwatched) && !cache.group.fillsOnPutAfterAnyLoad()) {
            return false;
        }
        mayKeep = isPublic();
        connections.releaseAll();
        return mayKeep;
    }

    boolean hasClaim() {
        return lookup.mayFill();
    }

    /** As {@link #giveUp}, from another thread than the load's. */
    void releaseClaim() {
        lookup.close();
    }

    private boolean isInTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive() && source.inUse() != null;
    }

    /** Checks which server answered the method, just before this connection goes back to its pool. */
    void leaves(Connection used) {
        isQuerying = false;
        if (unasked.remove(used)) {
            asked = true;
            doubtful |= !source.mayKeep(connections.check, used, enlisted.contains(used));
        }
        connections.release(used);
    }

    /** A transaction that began after the lookup is about to commit on this thread: the value may come from there. */
    void sawCommit() {
        boolean own = apart && source.inUse() != connection;
        wasApart |= own;
        asked = true;
        // The writers' locks do not cover a transaction in another database, or on a replica.
        doubtful |= (apart && !own) || !source.mayShow(connections.check, older && !own);
    }

    /** A transaction was rolled back meanwhile, and what it had written may be in the value. */
    void sawRollback() {
        doubtful = true;
    }

    /** Asks the connections of a run that has ended, and returns whether the method has to run again. */
    boolean needsAnotherRun(boolean failed) {
        if (mayKeep != null) {
            return false;
        }
        mayKeep = !failed && isPublic();
        connections.releaseAll();
        return connections.needAnotherRun(failed);
    }

    /** Forgets a run whose answer is not used. */
    void restart() {
        connections.restart();
        mayKeep = null;
        unasked.clear();
        enlisted.clear();
        asked = false;
        wasApart = false;
        doubtful = false;
    }

    /** The method has returned on the thread that called it. */
    void loaded(@Nullable Object value, boolean synchronizedLoad) {
        end(value, synchronizedLoad, mayKeep == null ? isPublic() : mayKeep);
    }

    /** Asks every connection, also after the first no: its answer decides whether the caller may have the value. */
    private boolean isPublic() {
        List.copyOf(unasked).forEach(this::leaves);
        boolean shown = apart ? wasApart : mayShow();
        for (Connection held : unwatched) {
            shown &= enlisted.contains(held) || mayShowUnwatched(held);
        }
        return shown && !doubtful;
    }

    /**
     * A connection from before the load may have answered it, such as that of a request's EntityManager. If the load had another, it is
     * seldom asked: it may be in the middle of a long result.
     */
    private boolean mayShowUnwatched(Connection held) {
        if (!asked) {
            return source.mayKeep(connections.check, held, OpenConnections.isInTransaction(held));
        }
        connections.askIfDoubtful(held);
        return !source.hasOtherServers() && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    private boolean mayShow() {
        boolean held = older || (source.canBeAsked() && source.inUse() != null);
        if (held) {
            return source.mayShow(connections.check, older);
        }
        if (asked) {
            return !(cache.group.settings.strict() && source.isInUnrelatedTransaction());
        }
        return !doubtful
                && !source.isInUnrelatedTransaction()
                && (unwatched.isEmpty() ? mayShowUnseen() : source.caches().mayKeepWhatWasReadByAnyConnection());
    }

    private boolean mayShowUnseen() {
        boolean strict = cache.group.settings.strict();
        if ((strict || source.canBeAsked()) && cache.group.shouldLog("unseen load")) {
            log.warn(
                    "Lockstep saw no query in a load of the cache {}, so it cannot tell whether the value is current. {} {}.strict=true."
                            + " To have a load checked, query on the calling thread, by JdbcTemplate, JPA, MyBatis or in a @Transactional method",
                    cache.getName(),
                    strict ? "Such values are not cached, because of" : "Such values are cached, unless you set",
                    cache.group.property());
        }
        return !strict && source.caches().mayKeepWhatWasReadByAnyConnection();
    }

    /** The method has finished on another thread, whose transactions were not watched. */
    void loadedElsewhere(@Nullable Object value) {
        boolean isRefused = older && !apart && Boolean.FALSE.equals(mayKeep);
        end(value, false, !doubtful && !isRefused && !source.routesReadsToReplicas() && mayShowUnseen());
    }

    private void end(@Nullable Object value, boolean synchronizedLoad, boolean keeps) {
        try (lookup) {
            if (keeps && lookup.mayFill()) {
                lookup.fill(value, cache.expiryOf(key, value, synchronizedLoad));
            }
        }
    }

    /** Releases the claim without a value. */
    void giveUp() {
        connections.releaseAll();
        lookup.close();
    }
}
