package dev.lockstep.readthrough;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Whether others may be shown what an application has read by a connection of its own: whether it is committed, and as new as the
 * question for the locks. In doubt it is not. {@link Loads} does the same for connections that a cache takes itself.
 */
final class Origins {

    private final Supplier<@Nullable Primary> primary;
    private volatile @Nullable Database database;

    /** @param primary gives null while no cache of this database is never older */
    Origins(Supplier<@Nullable Primary> primary) {
        this.primary = primary;
    }

    /** For a transaction, or a connection in autocommit, that began to read after the question. */
    boolean isPublic(Connection connection) {
        try {
            return connection.getTransactionIsolation() != Connection.TRANSACTION_READ_UNCOMMITTED
                    && isPrimary(connection);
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
            return question != null && isPrimary(connection) && Sql.is(connection, question);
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

    private boolean isPrimary(Connection connection) throws SQLException {
        Primary known = primary.get();
        return known == null ? !Sql.is(connection, database(connection).onlyReads()) : known.hasAnswered(connection);
    }
}
