package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.cache.jdbc.MysqlSession;
import dev.lockstep.readthrough.internal.cache.jdbc.Sql;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.cache.primary.ConnectionChecks.LastCheck;
import dev.lockstep.readthrough.internal.cache.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.cache.primary.PrimaryVerifier;
import dev.lockstep.readthrough.internal.cache.primary.ReadOrigin;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.IdentityHashMap;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Routes one cache load to the database's primary, and reports whether the primary answered it. After a database failover, pooled
 * connections may lead to a replica or to the former primary, whose stale values must not be cached. This class is for frameworks that take
 * the load's connections themselves, like the Spring Boot starter. {@link ReadThrough#get} does not need it.
 *
 * <p>A load follows a cache <em>lookup</em> that missed. Call {@link #discards} for each connection that is borrowed or returned,
 * {@link #prepare} before each statement, and {@link #mayKeep} after the last statement. Not thread-safe.
 */
public final class PrimaryCheck {

    /** Which kind of server has answered a load. */
    public enum Outcome {
        /** The primary, as far as the load's connections were seen. */
        PRIMARY,
        /** The server is unknown. Running the load again would determine it. */
        UNSURE,
        /** A replica that the application has chosen. */
        CHOSEN_REPLICA,
        /** A former primary, or a replica while no primary is available. */
        NO_PRIMARY
    }

    /* A verifier queries the "origin" of a connection: the server that answers its reads, and that server's role. Two roles have all
     * commits, and so count as Outcome.PRIMARY: the known PRIMARY, and a SUCCESSOR, which was promoted without this process knowing yet. */

    /** Shared by all loads of the database. Remembers each connection's last check, and provides the verifier. */
    private final ConnectionChecks checks;
    /** Which servers to avoid: only former primaries, or also replicas. */
    private final PrimarySearch.Goal goal;
    /** Discards connections to such servers, and gives up if new connections lead there too. Created on first use. */
    private @Nullable PrimarySearch search;

    /** How often the primary had changed when the load began. */
    private long initialChangeCount;

    /** The last server that answered the load although it may lack commits; null if there was none. */
    private @Nullable ReadOrigin staleOrigin;

    /** Where the physical connections led before the load used them. */
    private final IdentityHashMap<Connection, ReadOrigin> originsBeforeLoad = new IdentityHashMap<>(2);

    /** For each physical connection that {@code markIfIdle} found idle: how many write statements its session had run by then. */
    private final IdentityHashMap<Connection, OptionalLong> writesWhenIdle = new IdentityHashMap<>(2);

    /** A statement was <em>pinned</em>: it ran in a transaction that keeps a proxy from sending it to a replica. Its origin is recorded. */
    private boolean ranPinned;

    /** A statement was not pinned, since no proxy was known. If one is detected later, the outcome is UNSURE. */
    private boolean ranUnpinned;

    /** A statement ran on a server whose role was unknown. If the primary changes, that may have been a replica: the outcome is UNSURE. */
    private boolean ranUnverified;

    /** A check has failed, or could not tell where the load ran. The outcome is UNSURE. */
    private boolean inconclusive;

    PrimaryCheck(ConnectionChecks checks, PrimarySearch.Goal goal) {
        this.checks = checks;
        this.goal = goal;
        initialChangeCount = checks.primaryChangeCount();
    }

    /** Waits up to a second if this process has just lost its own connection to the database. Call this before a load that needs the primary. */
    public void awaitPrimary() {
        checks.awaitPrimary();
    }

    /** Resets the outcome, before the load runs again. */
    public void restart() {
        // The search stays, so that all runs share its limit. The idle marks stay, since the lookup is not repeated.
        initialChangeCount = checks.primaryChangeCount();
        staleOrigin = null;
        originsBeforeLoad.clear();
        ranPinned = false;
        ranUnpinned = false;
        ranUnverified = false;
        inconclusive = false;
    }

    /**
     * Aborts a connection if it leads to the wrong server and the pool may have a better one. Returns whether it did. Sends a query only if
     * the connection is new, or the primary may have changed since the last check.
     *
     * @param connection must not be in anybody else's transaction
     */
    public boolean discards(Connection connection) {
        try {
            PrimaryVerifier verifier = checks.verifierFor(connection);
            Connection physical = Sql.physicalConnection(connection);
            LastCheck lastCheck = checks.lastChecks.get(physical);
            boolean isKnownAcceptable =
                    lastCheck != null && lastCheck.isCurrent(verifier) && isAcceptable(lastCheck.origin(), verifier);
            // Another connection would not help if a proxy routes each statement anyway.
            if (isKnownAcceptable || verifier.isReadWriteSplit()) {
                return false;
            }
            long changeCount = verifier.tracker.changeCount();
            ReadOrigin origin = verifier.originOf(connection);
            // Before a server is discarded as a replica, check whether it has just been promoted.
            if (!allowsReplicas()) {
                origin = verifier.checkForSuccessor(connection, origin);
            }
            if (lastCheck != null && lastCheck.wasPrimary() && origin.kind() == ReadOrigin.Kind.FORMER_PRIMARY) {
                Sql.discard(connection); // opened for the primary, which has been demoted
                return true;
            }
            if (search == null) {
                search = new PrimarySearch(verifier.failedSearches, goal);
            }
            if (search.discardIfWrongServer(connection, origin)) {
                return true;
            }
            originsBeforeLoad.put(physical, origin);
            checks.lastChecks.put(physical, new LastCheck(verifier, changeCount, origin));
            // End the transaction that the queries above began.
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        } catch (SQLException e) {
            // The connection is broken; its next use reports that.
        }
        return false;
    }

    /** Accepts a primary, a replica to which the DataSource evidently leads on purpose, and any other replica if replicas are allowed. */
    private boolean isAcceptable(ReadOrigin origin, PrimaryVerifier verifier) {
        return origin.hasAllCommits()
                || verifier.failedSearches.isIntendedReplica(origin.server())
                || (allowsReplicas() && origin.kind() != ReadOrigin.Kind.FORMER_PRIMARY);
    }

    private boolean allowsReplicas() {
        return goal == PrimarySearch.Goal.NO_FORMER_PRIMARY;
    }

    /** Whether a proxy was seen to send reads to replicas, so that only {@linkplain #prepare prepared} statements reach the primary. */
    public boolean isBehindProxy() {
        PrimaryVerifier verifier = checks.currentVerifier();
        return verifier != null && verifier.isReadWriteSplit();
    }

    /**
     * Prepares a connection for a statement of the load. Behind a proxy that sends reads to replicas, this begins a transaction that
     * keeps the statement at the primary. The caller has to end that transaction.
     *
     * @return whether it has turned off autocommit
     */
    public boolean prepare(Connection connection) {
        boolean beganTransaction = false;
        try {
            PrimaryVerifier verifier = checks.verifierFor(connection);
            if (verifier.isReadWriteSplit()) {
                beganTransaction = connection.getAutoCommit();
                ranPinned = true;
                recordOrigin(verifier.pinToPrimary(connection));
                return beganTransaction;
            }
            ranUnpinned = true;
            Connection physical = Sql.physicalConnection(connection);
            // If this process could miss a demotion, an earlier load's check is not enough, so query the server now.
            if (verifier.tracker.mayMissChanges() && !originsBeforeLoad.containsKey(physical)) {
                originsBeforeLoad.put(physical, verifier.originOf(connection));
            }
            ReadOrigin origin = originsBeforeLoad.get(physical);
            if (origin != null) {
                recordOrigin(origin);
            } else {
                ranUnverified |= !isKnownAtPrimary(connection);
            }
        } catch (SQLException e) {
            inconclusive = true; // the statement itself will report the failure
        }
        return beganTransaction;
    }

    /** Whether {@link #markIfIdle} may succeed. Sends no query. */
    public boolean mayBeIdle(Connection connection) {
        try {
            return !isBehindProxy() && MysqlSession.state(connection) == MysqlSession.State.IDLE;
        } catch (SQLException e) {
            return false;
        }
    }

    /**
     * Records that a transaction on MySQL or MariaDB has not read or written yet, and returns whether that is so. Its snapshot will then be
     * newer than the lookup. Call this between the lookup and the load's first statement.
     */
    public boolean markIfIdle(Connection connection) {
        try {
            OptionalLong writes = mayBeIdle(connection) ? MysqlSession.writeCount(connection) : OptionalLong.empty();
            // Check again: the driver's in-transaction flag is stale after a failed statement, until the next query.
            if (writes.isEmpty() || !mayBeIdle(connection)) {
                return false;
            }
            writesWhenIdle.put(Sql.physicalConnection(connection), writes);
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    /**
     * Whether the transaction has written nothing since {@link #markIfIdle}. The driver's in-transaction flag must be set by now. If it is
     * not, a proxy may be hiding the flag, and the transaction only appeared idle.
     */
    private boolean hasOnlyReadSinceIdle(Connection connection) throws SQLException {
        OptionalLong writes = writesWhenIdle.get(Sql.physicalConnection(connection));
        return writes != null
                && MysqlSession.state(connection) == MysqlSession.State.IN_TRANSACTION
                && writes.equals(MysqlSession.writeCount(connection));
    }

    /**
     * Checks a connection after the load, and records the result in the {@link #outcome}. Returns whether its value may be {@linkplain
     * Lookup#fill cached}: the primary must have answered, with committed data. Returns false if that is uncertain.
     *
     * @param predatesLookup whether the connection's transaction began before the cache lookup
     */
    public boolean mayKeep(Connection connection, boolean predatesLookup) {
        try {
            PrimaryVerifier verifier = checks.verifierFor(connection);
            boolean forbidsDirtyReads = false;
            // A pinned load was verified by prepare(). For any other load, query which server answers now.
            if (!ranPinned) {
                PrimaryVerifier.ServerStatus status = verifier.queryReadRoute(connection);
                forbidsDirtyReads = status.forbidsDirtyReads();
                if (!confirmPrimary(connection, verifier.originOf(connection, status), verifier, predatesLookup)) {
                    return false;
                }
            }
            // A transaction that was idle after the lookup, and has only read since, does not predate the lookup.
            return outcome() == Outcome.PRIMARY
                    && checks.readsLatestCommitted(
                            connection, predatesLookup && !hasOnlyReadSinceIdle(connection), forbidsDirtyReads);
        } catch (SQLException e) {
            inconclusive |= ranUnverified;
            return false;
        }
    }

    /** Records the origin that was queried after the load. Returns true only for the known primary, reached without a proxy. */
    private boolean confirmPrimary(
            Connection connection, ReadOrigin origin, PrimaryVerifier verifier, boolean predatesLookup)
            throws SQLException {
        recordOrigin(origin);
        // A successor may still have been a replica when the load ran.
        inconclusive |= ranUnverified && origin.kind() == ReadOrigin.Kind.SUCCESSOR;
        // A proxy may have sent the load to another server than this query.
        inconclusive |= !predatesLookup && verifier.isReadWriteSplit();
        if (origin.kind() == ReadOrigin.Kind.PRIMARY && !verifier.isReadWriteSplit()) {
            return true;
        }
        // Force a new check before this connection's next load.
        checks.lastChecks.computeIfPresent(Sql.physicalConnection(connection), (any, last) -> last.outdated());
        return false;
    }

    /** Whether a connection was seen to lead to the server that is still the primary. Sends no query. */
    public boolean isKnownAtPrimary(Connection connection) {
        try {
            LastCheck lastCheck = checks.lastChecks.get(Sql.physicalConnection(connection));
            return !isBehindProxy()
                    && lastCheck != null
                    && lastCheck.wasPrimary()
                    && lastCheck.isCurrent(checks.verifierFor(connection));
        } catch (SQLException e) {
            return false;
        }
    }

    private void recordOrigin(ReadOrigin origin) {
        if (!origin.hasAllCommits()) {
            staleOrigin = origin;
        }
    }

    /** Which kind of server has answered since this check was created or restarted. */
    public Outcome outcome() {
        ReadOrigin origin = staleOrigin;
        PrimaryVerifier verifier = checks.currentVerifier();
        boolean mayHaveBeenRerouted = ranUnpinned && isBehindProxy();
        boolean mayHaveBeenPromoted = ranUnverified && initialChangeCount != checks.primaryChangeCount();
        if (inconclusive || mayHaveBeenRerouted || mayHaveBeenPromoted) {
            return Outcome.UNSURE;
        }
        if (origin == null || verifier == null) {
            return Outcome.PRIMARY;
        }
        // If a replica answered although a primary is available, the application must have chosen the replica.
        boolean isChosen = verifier.failedSearches.isIntendedReplica(origin.server())
                || (origin.kind() != ReadOrigin.Kind.FORMER_PRIMARY && verifier.tracker.isPrimaryAvailable());
        return isChosen ? Outcome.CHOSEN_REPLICA : Outcome.NO_PRIMARY;
    }
}
