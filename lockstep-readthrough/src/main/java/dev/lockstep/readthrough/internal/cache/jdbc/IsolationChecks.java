package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import java.sql.Connection;
import java.sql.SQLException;

/** Checks whether a connection sees the newest commits with each statement, or a snapshot of its transaction. */
public final class IsolationChecks {

    private IsolationChecks() {}

    /** For a writer's locks, which last as long as its transaction. */
    static void requireTransaction(Connection connection) throws SQLException {
        if (connection.getAutoCommit()) {
            throw new DatabaseException(
                    "Cache invalidation requires a transaction, but this connection is in autocommit mode."
                            + " Begin a transaction (setAutoCommit(false) or @Transactional), and write and evict inside it.");
        }
    }

    /** For the cache's own queries, which must see the latest commits and leave no lock behind. */
    static void requireAutocommit(Connection connection) throws SQLException {
        if (!connection.getAutoCommit()) {
            throw new DatabaseException("The cache's own queries require autocommit mode, but this connection is in a"
                    + " transaction ("
                    + isolationName(connection) + "). Use a separate"
                    + " connection in autocommit mode, outside the application's transactions.");
        }
    }

    /**
     * Whether the next query on this connection sees exactly the latest committed data, so that its result may be cached. READ UNCOMMITTED
     * may see data that is never committed. A transaction above READ COMMITTED (as is MySQL's default) reads from a snapshot of unknown
     * age, which is treated as stale.
     */
    public static boolean readsLatestCommitted(Connection connection) throws SQLException {
        int isolation = connection.getTransactionIsolation();
        return isolation == Connection.TRANSACTION_READ_COMMITTED
                || (isolation > Connection.TRANSACTION_READ_COMMITTED && connection.getAutoCommit());
    }

    /** For a load whose value will be cached. */
    public static void requireLatestCommitted(Connection connection) throws SQLException {
        if (!readsLatestCommitted(connection)) {
            throw new DatabaseException("This connection's isolation level is " + isolationName(connection)
                    + ", so it may read stale or uncommitted data. Cached values must be loaded at READ COMMITTED, or"
                    + " at a higher isolation level in autocommit mode. Change the connection's settings, or do not"
                    + " cache this value.");
        }
    }

    private static String isolationName(Connection connection) throws SQLException {
        return switch (connection.getTransactionIsolation()) {
            case Connection.TRANSACTION_READ_UNCOMMITTED -> "READ UNCOMMITTED";
            case Connection.TRANSACTION_READ_COMMITTED -> "READ COMMITTED";
            case Connection.TRANSACTION_REPEATABLE_READ -> "REPEATABLE READ";
            case Connection.TRANSACTION_SERIALIZABLE -> "SERIALIZABLE";
            default -> "vendor-specific";
        };
    }
}
