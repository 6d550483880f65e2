package dev.lockstep.readthrough.internal.jdbc;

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
                    "This connection is in autocommit, so that a lock would end with the statement that"
                            + " takes it. Expected the connection of the transaction that writes. Begin one (setAutoCommit(false),"
                            + " or @Transactional), and write and evict in it.");
        }
    }

    /** For the cache's own queries, which must see the latest commits and leave no lock behind. */
    static void requireAutocommit(Connection connection) throws SQLException {
        if (!connection.getAutoCommit()) {
            throw new DatabaseException(
                    "This connection is in a transaction, " + isolationName(connection) + ", which may show"
                            + " what was committed when it began, and keeps each lock until it ends. Expected a connection in"
                            + " autocommit. Use one of its own, apart from the application's transactions.");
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
            throw new DatabaseException(
                    "This connection is " + isolationName(connection) + ": what it reads may be older than the last"
                            + " commit, or not committed at all. Expected READ COMMITTED, or a higher isolation in autocommit, for"
                            + " what others will be shown. Load on such a connection, or do not put this value into the cache.");
        }
    }

    private static String isolationName(Connection connection) throws SQLException {
        return switch (connection.getTransactionIsolation()) {
            case Connection.TRANSACTION_READ_UNCOMMITTED -> "READ UNCOMMITTED";
            case Connection.TRANSACTION_READ_COMMITTED -> "READ COMMITTED";
            case Connection.TRANSACTION_REPEATABLE_READ -> "REPEATABLE READ";
            case Connection.TRANSACTION_SERIALIZABLE -> "SERIALIZABLE";
            default -> "of an isolation of its own";
        };
    }
}
