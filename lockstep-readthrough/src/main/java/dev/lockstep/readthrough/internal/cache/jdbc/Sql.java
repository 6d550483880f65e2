package dev.lockstep.readthrough.internal.cache.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLNonTransientConnectionException;
import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;

/** JDBC shortcuts: single-value queries, and access to the connections behind a pool's wrappers. */
public final class Sql {

    private Sql() {}

    /** The first column of the first row; empty if there is none, or if it is null. */
    public static String queryString(Connection connection, String query) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            return row.next() ? Objects.toString(row.getString(1), "") : "";
        }
    }

    public static boolean queryBoolean(Connection connection, String expression) throws SQLException {
        return queryString(connection, "select case when " + expression + " then 1 else 0 end")
                .equals("1");
    }

    /** The connection as its pool has handed it out. Frameworks put a new wrapper around it for each use. */
    public static Connection pooledConnection(Connection connection) throws SQLException {
        return Objects.requireNonNullElse(connection.getMetaData().getConnection(), connection);
    }

    /**
     * Unwraps the driver's connection. Throws if it is closed, since HikariCP replaces a broken connection by a stub that cannot be used as
     * a map key.
     */
    public static Connection physicalConnection(Connection connection) throws SQLException {
        Connection physical = connection.unwrap(Connection.class);
        if (physical.isClosed()) {
            throw new SQLNonTransientConnectionException("The connection is closed", "08003");
        }
        return physical;
    }

    /** A map that forgets a connection when its pool does. */
    public static <V> Map<Connection, V> newWeakConnectionMap() {
        return Collections.synchronizedMap(new WeakHashMap<>());
    }

    /** Ends a connection for good: after a plain close, its pool would hand it out again. */
    public static void discard(Connection connection) {
        try (connection) {
            physicalConnection(connection).abort(Runnable::run); // not every pool implements abort
            queryString(connection, "select 1");
        } catch (SQLException | RuntimeException e) {
            // As intended: the pool learns from this failure that the connection has ended.
        }
    }
}
