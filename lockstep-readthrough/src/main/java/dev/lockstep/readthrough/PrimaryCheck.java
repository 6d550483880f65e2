package dev.lockstep.readthrough;

import dev.lockstep.readthrough.internal.jdbc.MysqlSession;
import dev.lockstep.readthrough.internal.jdbc.Sql;
import dev.lockstep.readthrough.internal.primary.ConnectionChecks;
import dev.lockstep.readthrough.internal.primary.ConnectionChecks.Asked;
import dev.lockstep.readthrough.internal.primary.DatabasePrimary;
import dev.lockstep.readthrough.internal.primary.Origin;
import dev.lockstep.readthrough.internal.primary.PrimarySearch;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.IdentityHashMap;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Leads one load to the database's primary, and says whether that has answered it. This is for frameworks that take the load's
 * connections themselves, like the starter for Spring Boot. {@link ReadThrough#get} needs none of it.
 *
 * <p>Call {@link #discards} for each connection that is taken or given back, {@link #prepare} before each statement, and {@link
 * #mayKeep} after the last one. Belongs to one thread at a time.
 */
public final class PrimaryCheck {

    /**
     * Who has answered a load.
     *
     * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
     */
    public enum Outcome {
        /** The primary, as far as the load's connections were seen. */
        PRIMARY,
        /** That is not known, and a second run of the load would tell. */
        UNSURE,
        /** A replica that the application has chosen. */
        CHOSEN_REPLICA,
        /** A former primary, or a replica while no primary can be had. */
        NO_PRIMARY
    }

    private final ConnectionChecks checks;
    private final PrimarySearch.Goal goal;
    private @Nullable PrimarySearch search;

    private long changes;
    private @Nullable Origin stray;

    /** Where the physical connections led before the load used them. */
    private final IdentityHashMap<Connection, Origin> before = new IdentityHashMap<>(2);

    /** The write counts of the physical connections whose transactions were idle after the lookup. */
    private final IdentityHashMap<Connection, OptionalLong> writesWhenIdle = new IdentityHashMap<>(2);

    private boolean pinned;
    private boolean unpinned;

    /** Whether a statement ran on a server that was not known as the primary then. */
    private boolean unproven;

    private boolean unsure;

    PrimaryCheck(ConnectionChecks checks, PrimarySearch.Goal goal) {
        this.checks = checks;
        this.goal = goal;
        changes = checks.changesOfPrimary();
    }

    /** Waits up to a second if this process has just lost its own connection to the database. Call this before a load that needs the primary. */
    public void awaitPrimary() {
        checks.awaitPrimary();
    }

    /** Forgets who has answered so far, before the load runs again. */
    public void restart() {
        changes = checks.changesOfPrimary();
        stray = null;
        before.clear();
        pinned = false;
        unpinned = false;
        unproven = false;
        unsure = false;
    }

    /**
     * Ends a connection if it leads to the wrong server and the pool may have a better one. Returns whether it did. Sends a query only
     * if the connection is new, or the primary may have changed since the last time.
     *
     * @param connection must be in no transaction of anybody else
     */
    public boolean discards(Connection connection) {
        try {
            DatabasePrimary primary = checks.primary(connection);
            Connection physical = Sql.physical(connection);
            Asked last = checks.asked.get(physical);
            if (primary.isSplit() || (last != null && last.holds(primary) && isSettled(last.origin(), primary))) {
                return false;
            }
            long known = primary.known.changes();
            Origin origin = primary.origin(connection);
            if (!isLenient()) {
                origin = primary.challenge(connection, origin);
            }
            if (last != null && last.wasPrimary() && origin.kind() == Origin.Kind.FORMER) {
                Sql.discard(connection); // nobody has chosen it as a replica
                return true;
            }
            if (search(primary).discards(connection, origin)) {
                return true;
            }
            before.put(physical, origin);
            checks.asked.put(physical, new Asked(primary, known, origin));
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
        } catch (SQLException e) {
            // It is broken, and its user will be told.
        }
        return false;
    }

    private boolean isSettled(Origin origin, DatabasePrimary primary) {
        return origin.isNewest()
                || primary.failedSearches.isWanted(origin.server())
                || (isLenient() && origin.kind() != Origin.Kind.FORMER);
    }

    private boolean isLenient() {
        return goal == PrimarySearch.Goal.NO_FORMER_PRIMARY;
    }

    private PrimarySearch search(DatabasePrimary primary) {
        PrimarySearch begun = search;
        if (begun == null) {
            begun = new PrimarySearch(primary.failedSearches, goal);
            search = begun;
        }
        return begun;
    }

    /** Whether a proxy was seen to send reads to replicas, so that only {@linkplain #prepare prepared} statements reach the primary. */
    public boolean isBehindProxy() {
        DatabasePrimary primary = checks.known();
        return primary != null && primary.isSplit();
    }

    /**
     * Prepares a connection for a statement of the load. Behind a proxy that sends reads to replicas, this begins a transaction that
     * keeps the statement at the primary. The caller has to end that transaction.
     *
     * @return whether it has turned off autocommit
     */
    public boolean prepare(Connection connection) {
        boolean begins = false;
        try {
            DatabasePrimary primary = checks.primary(connection);
            if (primary.isSplit()) {
                begins = connection.getAutoCommit();
                pinned = true;
                note(primary.pin(connection));
                return begins;
            }
            unpinned = true;
            Connection physical = Sql.physical(connection);
            if (primary.known.mayMissChanges() && !before.containsKey(physical)) {
                before.put(physical, primary.origin(connection));
            }
            Origin origin = before.get(physical);
            if (origin != null) {
                note(origin);
            } else {
                unproven |= !isKnownAtPrimary(connection);
            }
        } catch (SQLException e) {
            unsure = true; // the statement itself will tell its caller what is wrong
        }
        return begins;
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
            // A failed statement does not update the driver's flag, but that query has.
            if (writes.isEmpty() || !mayBeIdle(connection)) {
                return false;
            }
            writesWhenIdle.put(Sql.physical(connection), writes);
            return true;
        } catch (SQLException e) {
            return false;
        }
    }

    /** A flag that the load has not set proves nothing, since a proxy may never set it. */
    private boolean hasOnlyReadSinceIdle(Connection connection) throws SQLException {
        OptionalLong writes = writesWhenIdle.get(Sql.physical(connection));
        return writes != null
                && MysqlSession.state(connection) == MysqlSession.State.IN_TRANSACTION
                && writes.equals(MysqlSession.writeCount(connection));
    }

    /**
     * Whether a value may be {@linkplain Lookup#fill kept} that this connection has read: whether the primary has answered, and with
     * what is committed. In doubt it may not.
     *
     * @param older whether its transaction began before the lookup
     */
    public boolean mayKeep(Connection connection, boolean older) {
        try {
            DatabasePrimary primary = checks.primary(connection);
            boolean forbidsDirtyReads = false;
            if (!pinned) {
                DatabasePrimary.Answer answer = primary.askAsRead(connection);
                forbidsDirtyReads = answer.forbidsDirtyReads();
                Origin origin = primary.origin(connection, answer);
                note(origin);
                // A successor may have answered before its promotion.
                unsure |= unproven && origin.kind() == Origin.Kind.SUCCESSOR;
                unsure |= !older && primary.isSplit(); // the proxy may have sent the load elsewhere than the question
                if (origin.kind() != Origin.Kind.PRIMARY || primary.isSplit()) {
                    checks.asked.computeIfPresent(Sql.physical(connection), (any, last) -> last.outdated());
                    return false;
                }
            }
            return outcome() == Outcome.PRIMARY
                    && checks.showsCommitted(connection, older && !hasOnlyReadSinceIdle(connection), forbidsDirtyReads);
        } catch (SQLException e) {
            unsure |= unproven;
            return false;
        }
    }

    /** Whether a connection was seen to lead to the server that is still the primary. Sends no query. */
    public boolean isKnownAtPrimary(Connection connection) {
        try {
            Asked last = checks.asked.get(Sql.physical(connection));
            return !isBehindProxy() && last != null && last.wasPrimary() && last.holds(checks.primary(connection));
        } catch (SQLException e) {
            return false;
        }
    }

    private void note(Origin origin) {
        if (!origin.isNewest()) {
            stray = origin;
        }
    }

    /** Who has answered since this check was made or restarted. */
    public Outcome outcome() {
        Origin origin = stray;
        DatabasePrimary primary = checks.known();
        boolean wasSplitUnseen = unpinned && isBehindProxy();
        if (unsure || wasSplitUnseen || (unproven && changes != checks.changesOfPrimary())) {
            return Outcome.UNSURE;
        }
        if (origin == null || primary == null) {
            return Outcome.PRIMARY;
        }
        boolean isChosen = primary.failedSearches.isWanted(origin.server())
                || (origin.kind() != Origin.Kind.FORMER && primary.known.isThere());
        return isChosen ? Outcome.CHOSEN_REPLICA : Outcome.NO_PRIMARY;
    }
}
