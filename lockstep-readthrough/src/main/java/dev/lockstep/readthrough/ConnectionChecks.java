package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a value that a connection of the application has read may be cached. It must be committed, and no older
 * than the check of the locks. In doubt the answer is no.
 */
final class ConnectionChecks {

    private final Supplier<@Nullable DatabasePrimary> ofGate;
    private final LongSupplier clock;
    private volatile @Nullable DatabasePrimary withoutGate;
    private volatile @Nullable Database database;
    private volatile boolean unknown;
    /** Physical connections whose isolation was checked. */
    private final Map<Connection, Boolean> checked = Sql.byConnection();

    /** @param ofGate gives null while no cache of this database is never older */
    ConnectionChecks(Supplier<@Nullable DatabasePrimary> ofGate, LongSupplier clock) {
        this.ofGate = ofGate;
        this.clock = clock;
    }

    /** Prepares a connection that a cache has taken for its loader; see {@link DatabasePrimary#lead}. */
    DatabasePrimary.Route lead(Connection load, Agreement agreement, boolean hurried) throws SQLException {
        if (agreement == Agreement.NEVER_OLDER) {
            if (!hurried) {
                checkIsolationOnce(load);
            }
            return primary(load).lead(load, hurried);
        }
        try {
            return unknown ? DatabasePrimary.Route.PRIMARY : withoutGate(load).lead(load, hurried);
        } catch (DatabaseException e) {
            unknown = true; // a cache that is soon equal works beside any database, also one that cannot be asked
            return DatabasePrimary.Route.PRIMARY;
        }
    }

    private void checkIsolationOnce(Connection load) throws SQLException {
        Connection physical = load.unwrap(Connection.class);
        if (!checked.containsKey(physical)) {
            IsolationChecks.mustBeNewest(load);
            checked.put(physical, true);
        }
    }

    /** Whether there is no sign that any connection reads from a replica. */
    boolean areAllPublic() {
        DatabasePrimary gated = ofGate.get();
        DatabasePrimary known = gated == null ? withoutGate : gated;
        return known == null || known.answersAll();
    }

    /** For a transaction, or a connection in autocommit, that began to read after the check of the locks. */
    boolean isPublic(Connection connection) {
        try {
            return connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED
                    && primary(connection).hasAnswered(connection);
        } catch (SQLException e) {
            return false;
        }
    }

    /**
     * For a connection that was in use before the check of the locks. Its transaction may write at any time, and no other may see
     * that. So callers ask this after the load.
     */
    boolean isPublicDespiteItsAge(Connection connection) {
        try {
            if (connection.getAutoCommit()) {
                return isPublic(connection);
            }
            String question = database(connection).showsOthersTheSame(connection.getMetaData());
            return question != null && primary(connection).hasAnswered(connection) && Sql.is(connection, question);
        } catch (SQLException e) {
            return false;
        }
    }

    private Database database(Connection connection) throws SQLException {
        Database known = database;
        if (known == null) {
            known = Database.of(connection);
            database = known;
        }
        return known;
    }

    private DatabasePrimary primary(Connection connection) throws SQLException {
        DatabasePrimary gated = ofGate.get();
        return gated == null ? withoutGate(connection) : gated;
    }

    private DatabasePrimary withoutGate(Connection connection) throws SQLException {
        Database kind = database(connection);
        synchronized (this) {
            DatabasePrimary known = withoutGate;
            if (known == null) {
                known = new DatabasePrimary(kind, clock, false);
                withoutGate = known;
            }
            return known;
        }
    }
}
