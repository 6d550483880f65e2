package dev.lockstep.spring.database;

import dev.lockstep.readthrough.PrimaryCheck;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Verifies which database server answered one cache load, and decides whether to accept the result, retry or fail. A <em>never-older</em>
 * cache must not return a value older than the last commit, so it requires the primary, unless the application chooses a replica. Not
 * thread-safe.
 */
final class LoadConnections {

    /** Queries which server each connection leads to, and accumulates the outcome for this load. */
    final PrimaryCheck check;

    private final DatabaseCache cache;
    private final boolean requiresNew;

    /** Whether the caller must get the primary's answer. */
    final boolean requiresPrimary;

    /** Whether the application chooses a server for each transaction. */
    private final boolean routed;

    /** Whether the load runs in its caller's transaction, and so cannot be retried on another connection. */
    private final boolean inCallersTransaction;

    /** Connections on which the check began a transaction, to make a proxy route them to the primary. */
    private final Set<Connection> pinnedConnections = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean discarded;
    private boolean retriedWhenUnsure;

    /** @param requiresNew whether the load suspends the caller's transaction for one of its own */
    LoadConnections(DatabaseCache cache, ValueSource source, boolean requiresNew) {
        this.cache = cache;
        this.requiresNew = requiresNew;
        requiresPrimary = cache.isNeverOlder();
        routed = source.hasOtherServers();
        inCallersTransaction = !requiresNew && TransactionSynchronizationManager.isActualTransactionActive();
        // The argument says whether connections to replicas are acceptable.
        check = source.caches().checkConnections(routed || !requiresPrimary);
        if (requiresPrimary) {
            check.awaitPrimary();
        }
    }

    /**
     * Call before each statement. Behind a read/write-splitting proxy, this turns autocommit off, so that the statement goes to the
     * primary.
     */
    void prepare(Connection connection) {
        if (check.prepare(connection)) {
            pinnedConnections.add(connection);
        }
    }

    /** Commits the transaction that {@code prepare} began on this connection, if any, by restoring autocommit. */
    void release(Connection connection) {
        if (pinnedConnections.remove(connection)) {
            try {
                connection.setAutoCommit(true); // which commits
            } catch (SQLException e) {
                // The connection is broken; its next use reports that.
            }
        }
    }

    void releaseAll() {
        List.copyOf(pinnedConnections).forEach(this::release);
    }

    /** Checks a connection that the thread held before the load, if it should lead to the primary but is not known to. */
    void checkIfUnverified(Connection held) {
        if (requiresPrimary && !routed && !check.isKnownAtPrimary(held)) {
            // Called for its side effect: it records the connection's server in check.outcome().
            check.mayKeep(held, false);
        }
    }

    /** Records that a connection was aborted after the load had used it, since it led to the wrong server. */
    void onDiscarded() {
        discarded = true;
    }

    /**
     * Whether the cached method must run again. Call it after the method has ended and its connections were checked.
     *
     * @param failed whether the method threw; the cause may be a row that a replica lacks
     * @throws DataAccessResourceFailureException if the result may be stale, and the primary is unreachable
     */
    boolean needsRetry(boolean failed) {
        PrimaryCheck.Outcome outcome = check.outcome();
        boolean unsure = outcome == PrimaryCheck.Outcome.UNSURE;
        // If the primary is not required, only count a replica's answer (answeredByReplica updates a meter).
        if (!requiresPrimary) {
            if (!unsure && outcome != PrimaryCheck.Outcome.PRIMARY) {
                cache.readThrough().answeredByReplica();
            }
            return false;
        }
        // Retry after each aborted connection, but only once if the server is unknown.
        if ((discarded || (unsure && !failed && !retriedWhenUnsure)) && canRunAgain()) {
            retriedWhenUnsure |= !discarded;
            return true;
        }
        // No retry is left. Fail, unless the application's routing, transaction or settings allow another server.
        if ((discarded || outcome == PrimaryCheck.Outcome.NO_PRIMARY)
                && !routed
                && !inCallersTransaction
                && !cache.group.settings.replicas()) {
            throw new DataAccessResourceFailureException("A value of the cache " + cache.getName()
                    + " was loaded from a replica or a former primary, and may be old. Expected the primary, but no connection"
                    + " to it can be had. During a switchover, try again. Otherwise let the DataSource lead to a server that takes writes, or accept old values by "
                    + cache.group.propertyPrefix() + ".replicas=true");
        }
        if (discarded || (outcome != PrimaryCheck.Outcome.PRIMARY && !(unsure && failed))) {
            cache.readThrough().answeredByReplica();
        }
        return false;
    }

    void restart() {
        discarded = false;
        check.restart();
    }

    /** Clears MyBatis's session cache, and returns whether a second run would query again. JPA would return the first run's entities. */
    private boolean canRunAgain() {
        FirstLevelCaches.clearMyBatis();
        return !inCallersTransaction && (requiresNew || FirstLevelCaches.isJpaContextEmpty());
    }
}
