package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Whether others may be shown what is read by a connection of the application: whether it is committed, and as new as the
 * question for the locks. In doubt it is not.
 */
final class Origins {

    private final Supplier<@Nullable Primary> ofGate;
    private final LongSupplier clock;
    private volatile @Nullable Primary withoutGate;
    private volatile @Nullable Database database;
    private volatile boolean unknown;
    /** Physical connections whose isolation was checked. */
    private final Map<Connection, Boolean> checked = Sql.byConnection();

    /** @param ofGate gives null while no cache of this database is never older */
    Origins(Supplier<@Nullable Primary> ofGate, LongSupplier clock) {
        this.ofGate = ofGate;
        this.clock = clock;
    }

    /** Prepares a connection that a cache has taken for its loader; see {@link Primary#lead}. */
    Primary.Route lead(Connection load, Agreement agreement, boolean hurried) throws SQLException {
        if (agreement == Agreement.NEVER_OLDER) {
            if (!hurried) {
                checkIsolationOnce(load);
            }
            return primary(load).lead(load, hurried);
        }
        try {
            return unknown ? Primary.Route.PRIMARY : withoutGate(load).lead(load, hurried);
        } catch (DatabaseException e) {
            unknown = true; // a cache that is soon equal works beside any database, also one that cannot be asked
            return Primary.Route.PRIMARY;
        }
    }

    private void checkIsolationOnce(Connection load) throws SQLException {
        Connection physical = load.unwrap(Connection.class);
        if (!checked.containsKey(physical)) {
            Snapshots.mustBeNewest(load);
            checked.put(physical, true);
        }
    }

    /** Whether there is no sign that any connection reads from a replica. */
    boolean areAllPublic() {
        Primary gated = ofGate.get();
        Primary known = gated == null ? withoutGate : gated;
        return known == null || known.answersAll();
    }

    /** For a transaction, or a connection in autocommit, that began to read after the question. */
    boolean isPublic(Connection connection) {
        try {
            return connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED
                    && primary(connection).hasAnswered(connection);
        } catch (SQLException e) {
            return false;
        }
    }

    /**
     * For a connection that was there before the question. A transaction may have written at any time, and only it may see that; so
     * this is asked after the load.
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

    private Primary primary(Connection connection) throws SQLException {
        Primary gated = ofGate.get();
        return gated == null ? withoutGate(connection) : gated;
    }

    private Primary withoutGate(Connection connection) throws SQLException {
        Database kind = database(connection);
        synchronized (this) {
            Primary known = withoutGate;
            if (known == null) {
                known = new Primary(kind, clock, false);
                withoutGate = known;
            }
            return known;
        }
    }
}
