package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.jdbc.Database;
import dev.lockstep.readthrough.internal.jdbc.IsolationChecks;
import dev.lockstep.readthrough.internal.jdbc.Sql;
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
public final class ConnectionChecks {

    /**
     * What a connection said when it was last asked.
     *
     * @param changes those of the primary until then
     */
    public record Asked(DatabasePrimary by, long changes, Origin origin) {

        public boolean wasPrimary() {
            return origin.isNewest();
        }

        public boolean holds(DatabasePrimary primary) {
            return primary == by && primary.known.isCurrent() && primary.known.changes() == changes;
        }

        public Asked outdated() {
            return new Asked(by, -1, origin);
        }
    }

    private final Supplier<@Nullable DatabasePrimary> ofGate;
    private final LongSupplier clock;
    private volatile @Nullable DatabasePrimary withoutGate;
    private volatile @Nullable Database database;
    private volatile boolean unknown;

    /** Physical connections whose isolation was checked. */
    private final Map<Connection, Boolean> checked = Sql.byConnection();

    /** By physical connections. */
    public final Map<Connection, Asked> asked = Sql.byConnection();

    /** @param ofGate gives null while no cache of this database is never older */
    public ConnectionChecks(Supplier<@Nullable DatabasePrimary> ofGate, LongSupplier clock) {
        this.ofGate = ofGate;
        this.clock = clock;
    }

    public boolean hasGate() {
        return ofGate.get() != null;
    }

    /** Waits a moment if this process has to find out again which server is the primary. Call it before taking a connection. */
    public void awaitPrimary() {
        DatabasePrimary gated = ofGate.get();
        if (gated != null) {
            gated.known.await();
        }
    }

    /** What checks a connection that a cache has taken for its loader; null if the database cannot be asked. */
    public @Nullable DatabasePrimary ofLoads(Connection load, Agreement agreement) throws SQLException {
        if (agreement == Agreement.NEVER_OLDER) {
            checkIsolationOnce(load);
            return primary(load);
        }
        try {
            return unknown ? null : withoutGate(load);
        } catch (DatabaseException e) {
            unknown = true; // a cache that is soon equal works beside any database, also one that cannot be asked
            return null;
        }
    }

    private void checkIsolationOnce(Connection load) throws SQLException {
        Connection physical = Sql.physical(load);
        if (!checked.containsKey(physical)) {
            IsolationChecks.mustBeNewest(load);
            checked.put(physical, true);
        }
    }

    /** Grows whenever this process learns of another primary. A load during which it grows may have been answered by a replica. */
    public long changesOfPrimary() {
        DatabasePrimary known = known();
        return known == null ? 0 : known.known.changes();
    }

    /** Whether there is no sign that any connection reads from a replica. */
    public boolean areAllPublic() {
        DatabasePrimary known = known();
        return known == null || known.answersAll();
    }

    /** Null if no connection has been asked yet. */
    public @Nullable DatabasePrimary known() {
        DatabasePrimary gated = ofGate.get();
        return gated == null ? withoutGate : gated;
    }

    /**
     * Whether this connection has read only what others would read, too. Ask after the load, since a transaction may write at any time.
     *
     * @param older whether it was in use before the check of the locks
     * @param forbidsDirtyReads whether the server has just said so, which saves the driver's query
     */
    public boolean showsCommitted(Connection connection, boolean older, boolean forbidsDirtyReads) throws SQLException {
        if (!older || connection.getAutoCommit()) {
            return forbidsDirtyReads || connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED;
        }
        String question = database(connection).showsOthersTheSame(connection.getMetaData());
        return question != null && Sql.is(connection, question);
    }

    private Database database(Connection connection) throws SQLException {
        Database known = database;
        if (known == null) {
            known = Database.of(connection);
            database = known;
        }
        return known;
    }

    public DatabasePrimary primary(Connection connection) throws SQLException {
        DatabasePrimary gated = ofGate.get();
        return gated == null ? withoutGate(connection) : gated;
    }

    private DatabasePrimary withoutGate(Connection connection) throws SQLException {
        Database kind = database(connection);
        synchronized (this) {
            DatabasePrimary known = withoutGate;
            if (known == null) {
                known = new DatabasePrimary(new WritablePrimary(kind, clock));
                withoutGate = known;
            }
            return known;
        }
    }
}
