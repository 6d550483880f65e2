package dev.lockstep.readthrough.internal.follow.log;

import dev.lockstep.readthrough.internal.follow.login.Login;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.function.DoubleSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * What the readers of one database's change log share.
 *
 * @param schemas the application's search path for unqualified table names
 * @param setUpContext serves only the check of the set-up
 * @param gateSql how to query the gate
 * @param maxSlotWalBytes how much WAL a PostgreSQL replication slot may retain
 * @param nanoClock monotonic nanoseconds
 * @param random from 0 to 1
 */
public record LogContext(
        boolean isMysql,
        Supplier<Login> logins,
        List<String> schemas,
        SetUpContext setUpContext,
        GateSql gateSql,
        LongSupplier maxSlotWalBytes,
        LongSupplier nanoClock,
        DoubleSupplier random) {

    public static final String GATE_ACCESS_PREFIX = "The change log follower cannot use the table ";

    private static final String BINLOG_CLIENT = "com.github.shyiko.mysql.binlog.BinaryLogClient";

    /** The {@link #schemas} of one of the application's connections. */
    public static List<String> schemasOf(Connection connection, boolean isMysql) throws SQLException {
        return Row.queryAll(connection, isMysql ? "select database()" : "select unnest(current_schemas(false))")
                .stream()
                .map(row -> row.text(0))
                .toList();
    }

    /** A reader calls it only before it opens the binlog, so that the rest of the set-up can be checked without the library. */
    public static void requireBinlogLibrary() throws WrongSetUpException {
        requireClass(BINLOG_CLIENT, "io.debezium:mysql-binlog-connector-java:0.42.1");
    }

    public static void requireClass(String type, String dependency) throws WrongSetUpException {
        try {
            Class.forName(type, false, LogContext.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            throw new WrongSetUpException(
                    "The library that reads this database's change log is missing. Add the dependency " + dependency);
        }
    }

    /** A random positive number, from a range large enough to treat it as unique among all processes. */
    public long newToken() {
        return 1 + (long) (random.getAsDouble() * (1L << 53));
    }

    public String gateAccessMessage(SQLException cause) {
        return GATE_ACCESS_PREFIX + gateSql.table() + " (" + SetUpProblems.describe(cause) + ")";
    }

    /** Parses the result of {@link #gateQuery}: the state, the server, and whether it refuses writes. Throws if it does. */
    public static ChangeLog.GateReply parseGateRow(Row row) throws SQLException {
        if (row.isTrue(2)) {
            throw new SQLException(
                    "The change log follower is connected to a replica or a former primary. Point it at the primary: "
                            + SettingNames.URL_HINT);
        }
        return new ChangeLog.GateReply(row.text(0), row.text(1));
    }

    /** The query for {@link #parseGateRow}. */
    public String gateQuery() {
        return "select state, " + gateSql.serverIdExpression() + ", " + gateSql.refusesWritesExpression() + " from "
                + gateSql.table() + " where id = 1";
    }
}
