package dev.lockstep.readthrough.internal.cache.jdbc;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.List;
import java.util.OptionalLong;

/**
 * The transaction state of a MySQL or MariaDB connection. No SQL function reports it, but each reply of the server has a status flag that
 * the driver keeps. With autocommit off, the flag is set by the first statement that uses a transactional table.
 */
public final class MysqlSession {

    public enum State {
        IDLE,
        IN_TRANSACTION,
        UNKNOWN
    }

    private static final int SERVER_STATUS_IN_TRANS = 1;

    /** These also count the statements of stored programs. */
    private static final List<String> WRITE_COUNTERS = List.of(
            "Com_insert",
            "Com_insert_select",
            "Com_update",
            "Com_update_multi",
            "Com_delete",
            "Com_delete_multi",
            "Com_replace",
            "Com_replace_select",
            "Com_load");

    private static final String COUNT_WRITES =
            "show session status where Variable_name in ('" + String.join("','", WRITE_COUNTERS) + "')";

    private MysqlSession() {}

    /** The state as of the last successful statement. Sends no query. */
    public static State state(Connection connection) throws SQLException {
        Connection physical = Sql.physicalConnection(connection);
        try {
            return switch (physical.getClass().getName()) {
                case "com.mysql.cj.jdbc.ConnectionImpl" ->
                    state(physical, "getSession", "getServerSession", "getStatusFlags");
                case "org.mariadb.jdbc.Connection" -> state(physical, "getContext", "getServerStatus");
                default -> State.UNKNOWN;
            };
        } catch (ReflectiveOperationException e) {
            return State.UNKNOWN;
        }
    }

    private static State state(Connection physical, String... getters) throws ReflectiveOperationException {
        Object value = physical;
        for (String getter : getters) {
            value = value.getClass().getMethod(getter).invoke(value);
        }
        return (((Number) value).intValue() & SERVER_STATUS_IN_TRANS) == 0 ? State.IDLE : State.IN_TRANSACTION;
    }

    /** How many writing statements the session has run; empty if the server does not count them. */
    public static OptionalLong writeCount(Connection connection) throws SQLException {
        long sum = 0;
        int counters = 0;
        // Not through the pool, whose SQL firewall may refuse SHOW.
        try (Statement statement = Sql.physicalConnection(connection).createStatement();
                ResultSet rows = statement.executeQuery(COUNT_WRITES)) {
            for (; rows.next(); counters++) {
                sum += rows.getLong(2);
            }
        }
        return counters == WRITE_COUNTERS.size() ? OptionalLong.of(sum) : OptionalLong.empty();
    }
}
