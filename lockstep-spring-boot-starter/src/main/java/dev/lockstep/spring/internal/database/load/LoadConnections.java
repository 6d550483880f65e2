package dev.lockstep.spring.internal.database.load;

import dev.lockstep.readthrough.PrimaryCheck;
import dev.lockstep.spring.internal.database.group.ValueSource;
import dev.lockstep.spring.internal.database.orm.FirstLevelCaches;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;
import org.springframework.dao.DataAccessResourceFailureException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Verifies which database server answered one cache load, and decides whether to accept the result, retry or fail. A never-older cache
 * requires the primary, unless the application chooses a replica. Not thread-safe.
 */
public final class LoadConnections {

    /** The transaction in which the load runs. */
    private enum Transaction {
        NONE,
        /** A new one for each run. */
        OWN,
        /** The caller's, so the load cannot be retried on another connection. */
        CALLERS
    }

    public final PrimaryCheck check;

    private final LoadTarget cache;
    private final Transaction transaction;

    /** Whether the caller must get the primary's answer. */
    public final boolean requiresPrimary;

    /** Whether the application chooses a server for each transaction. */
    private final boolean routed;

    /** Connections on which the check began a transaction, to make a proxy route them to the primary. */
    private final Set<Connection> pinnedConnections = Collections.newSetFromMap(new IdentityHashMap<>(2));

    private boolean usedWrongServer;
    private boolean retriedWhenUnsure;

    /** @param requiresNew whether the load suspends the caller's transaction for one of its own */
    LoadConnections(LoadTarget cache, ValueSource source, boolean requiresNew) {
        this.cache = cache;
        requiresPrimary = cache.group().isNeverOlder();
        routed = source.hasOtherServers();
        transaction = requiresNew ? Transaction.OWN : inheritedTransaction();
        boolean acceptsReplicas = routed || !requiresPrimary;
        check = source.caches().checkConnections(acceptsReplicas);
        if (requiresPrimary) {
            check.awaitPrimary();
        }
    }

    private static Transaction inheritedTransaction() {
        return TransactionSynchronizationManager.isActualTransactionActive() ? Transaction.CALLERS : Transaction.NONE;
    }

    /** Call it before each statement. Behind a read/write-splitting proxy, it begins a transaction, which goes to the primary. */
    void pinIfBehindProxy(Connection connection) {
        if (check.prepare(connection)) {
            pinnedConnections.add(connection);
        }
    }

    /** Commits the transaction that {@link #pinIfBehindProxy} began on this connection, if any, by restoring autocommit. */
    public void release(Connection connection) {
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
    void checkIfUnverified(Connection connection) {
        if (requiresPrimary && !routed && !check.isKnownAtPrimary(connection)) {
            // Called for its side effect: it records the connection's server in check.outcome().
            check.mayKeep(connection, /* predatesLookup= */ false);
        }
    }

    /** Records that a connection was aborted after the load had used it, since it led to the wrong server. */
    public void onDiscarded() {
        usedWrongServer = true;
    }

    /**
     * Returns whether the method must run again, and otherwise counts any replica's answer. Call it after the connections were checked.
     *
     * @param failed whether the method threw; the cause may be a row that a replica lacks
     * @throws DataAccessResourceFailureException if the result may be stale, and the primary is unreachable
     */
    boolean decideRetry(boolean failed) {
        PrimaryCheck.Outcome outcome = check.outcome();
        boolean serverUnknown = outcome == PrimaryCheck.Outcome.UNSURE;
        boolean answeredByNonPrimary = !serverUnknown && outcome != PrimaryCheck.Outcome.PRIMARY;
        if (!requiresPrimary) {
            if (answeredByNonPrimary) {
                countReplicaAnswer();
            }
            return false;
        }

        if (usedWrongServer) {
            if (tryPrepareRetry()) {
                return true;
            }
            acceptStaleResultOrThrow();
        } else if (outcome == PrimaryCheck.Outcome.NO_PRIMARY) {
            acceptStaleResultOrThrow();
        } else if (answeredByNonPrimary) {
            countReplicaAnswer(); // the application has chosen that replica
        } else if (serverUnknown && !failed) {
            if (!retriedWhenUnsure && tryPrepareRetry()) { // only once, since a second run identifies the server
                retriedWhenUnsure = true;
                return true;
            }
            countReplicaAnswer();
        }
        return false;
    }

    private void acceptStaleResultOrThrow() {
        boolean applicationChoseServer = routed || transaction == Transaction.CALLERS;
        boolean settingsAllowReplicas = cache.group().settings.replicas();
        if (!applicationChoseServer && !settingsAllowReplicas) {
            throw new DataAccessResourceFailureException("A value of the cache '" + cache.name() + "' was loaded"
                    + " from a database replica or a former primary, and may be stale. The call fails because no"
                    + " connection to the primary is available. If a database failover is in progress, retry the"
                    + " call. Otherwise point the DataSource at the primary, or accept stale values with "
                    + cache.group().propertyPrefix() + ".replicas=true");
        }
        countReplicaAnswer();
    }

    private void countReplicaAnswer() {
        cache.group().readThrough().answeredByReplica();
    }

    void restart() {
        usedWrongServer = false;
        check.restart();
    }

    /** Clears MyBatis's session cache, and returns whether a second run would query again. JPA would return the first run's entities. */
    private boolean tryPrepareRetry() {
        FirstLevelCaches.clearMyBatis();
        return switch (transaction) {
            case OWN -> true;
            case CALLERS -> false;
            case NONE -> FirstLevelCaches.isJpaContextEmpty();
        };
    }
}
