package dev.lockstep.readthrough.internal.follow.postgres;

import dev.lockstep.readthrough.internal.follow.log.Row;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;

/**
 * Runs each query of the change log reader in its own transaction, with transaction-local settings. A pooler such as PgBouncer would pass
 * session settings on to other clients.
 */
record PostgresQueries(Connection connection) {

    /**
     * Heartbeat commits must not wait for a standby. A statement must time out before its connection does, or the server would keep both.
     */
    private static final String BEGIN =
            "begin; set local synchronous_commit = local; set local jit = off; set local lock_timeout = '5s'; ";

    /** Sends the whole transaction at once, so that a frozen process does not keep it open. */
    List<Row> queryAll(String query, String... parameters) throws SQLException {
        try {
            return Row.queryAll(connection, BEGIN + query + "; commit", parameters);
        } catch (SQLException e) {
            try {
                Row.executeUnprepared(connection, "rollback");
            } catch (SQLException rollbackFailure) {
                e.addSuppressed(rollbackFailure);
            }
            throw e;
        }
    }

    Row queryOne(String query, String... parameters) throws SQLException {
        return Row.first(queryAll(query, parameters), query);
    }
}
