package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.protocol.NearLease;
import dev.lockstep.readthrough.internal.support.Warnings;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads and updates, by compare-and-set, the gate: the row of {@code lockstep_gate} that records which Redis entries may be served.
 *
 * <p>A database crash or failover may lose commits whose values are already cached. This class detects that, and reports the row as
 * <em>invalid</em>. The caller then <em>resets</em> the gate: it writes new epoch IDs (random IDs that cached entries must carry), which
 * empties the cache. There are two checks:
 *
 * <ul>
 *   <li>The row's <em>server tag</em>, a hash of the identity and start time of the server that wrote it, must match the current server.
 *       This needs only an ordinary row, which every kind of replication carries.
 *   <li>An <em>alive row</em> must exist in {@code lockstep_alive}, a table that a crash empties. This covers PostgreSQL, which recovers
 *       from the crash of one of its processes without a new start time, and H2, which has no server. The alive row is written after a
 *       reset and holds the new gate version, so that it does not validate the gate from before the reset.
 * </ul>
 *
 * <p>MySQL needs no alive row. But users of Lockstep's first release (<em>legacy</em> processes) empty that table to reset the cache, so an
 * alive row is required while the table exists.
 */
public final class GateTable {

    /**
     * The tag is appended to the state text as {@code near9999:TAG:0}. That is the syntax of a per-cache setting (a near-cache lease), here
     * for a nonexistent cache. Legacy processes can thus parse the row, and preserve the tag.
     */
    private static final String SERVER_TAG_PREFIX = " " + NearLease.PREFIX + "9999:";

    private static final Pattern SERVER_TAG_PATTERN = Pattern.compile(SERVER_TAG_PREFIX + "([0-9a-z]+):0");

    /** The server at the other end of a connection; a proxy or a driver may change the session behind it. */
    private record ServerSession(Connection connection, String sessionId, String server, String serverTag) {}

    private final Dialect dialect;
    private final String readQuery;
    private final String readWithAliveQuery;
    private final String nowExpression;
    private final Warnings warnings = new Warnings();
    private volatile @Nullable ServerSession serverSession;
    private volatile boolean writtenElsewhere;
    /** Whether the gate needs a row in {@code lockstep_alive}. */
    private volatile boolean needsAliveRow;
    /** The session in which MySQL rejected a statement on {@code lockstep_alive}. */
    private volatile @Nullable ServerSession aliveTableDeniedIn;

    public GateTable(Dialect dialect) {
        this.dialect = dialect;
        nowExpression = switch (dialect) {
            case POSTGRESQL -> "clock_timestamp()";
            case MYSQL, MARIADB -> "utc_timestamp(6)"; // whatever the connection's time zone is
            case H2 -> "current_timestamp";
        };
        // Columns: 1 version, 2 state, 3 refuses writes, 4 server, 5 session ID, 6 has an alive row.
        String columns = "select version, state, " + dialect.refusesWritesExpression() + ", "
                + dialect.serverIdExpression() + ", " + (dialect.isMysql() ? "@@pseudo_thread_id, " : "0, ");
        String from = " from lockstep_gate where id = 1";
        readQuery = columns + "true" + from;
        // In lockstep_alive, "since" is the first valid gate version. Outside MySQL, "server" holds a format number: 1
        // is accepted by all processes, and 2 is rejected by legacy processes.
        readWithAliveQuery = columns + "exists (select 1 from lockstep_alive where "
                + (dialect.isMysql() ? "" : "server in (1, 2) and ") + "since <= version)" + from;
        needsAliveRow = !dialect.isMysql();
    }

    /** Finds out whether MySQL has the table {@code lockstep_alive}: a restore may bring it back at any time. */
    public void detectAliveTable(Connection connection) throws SQLException {
        if (dialect.isMysql()
                && !needsAliveRow
                && (aliveTableDeniedIn == null || !aliveTableDeniedIn.equals(serverSession))) {
            needsAliveRow = !aliveTableEngine(connection).isEmpty();
        }
    }

    /** The table may be dropped or become inaccessible at run time, and the cache works without it. */
    private void ignoreAliveTable(SQLException error) {
        needsAliveRow = false;
        if (!(SqlErrors.translate(dialect, error) instanceof DatabaseException translated
                && translated.isTableMissing())) {
            aliveTableDeniedIn = serverSession;
            warnings.warnOnce(
                    "Cannot access the table lockstep_alive: {} Caching is not affected, and you can drop this"
                            + " obsolete table. Emptying it no longer resets the caches; to reset them, run:"
                            + " update lockstep_gate set state = '', version = version + 1",
                    SqlErrors.oneLineMessage(error));
        }
    }

    public static String stripServerTag(String text) {
        return SERVER_TAG_PATTERN.matcher(text).replaceAll("");
    }

    /** The server that answered the last read; empty if none has. */
    public String server() {
        ServerSession last = serverSession;
        return last == null ? "" : last.server;
    }

    /** The tag of that server, which changes when it restarts. */
    public String serverTag() {
        return Objects.requireNonNull(serverSession).serverTag;
    }

    /** Whether the row last read had another server tag. */
    public boolean wasWrittenElsewhere() {
        return writtenElsewhere;
    }

    /**
     * Reads the gate, and determines whether it is valid. Throws if the server refuses writes.
     *
     * @param connection a connection in autocommit, separate from the application's transactions
     */
    public GateRow read(Connection connection) throws SQLException {
        IsolationChecks.requireAutocommit(connection);
        try {
            return read(connection, needsAliveRow ? readWithAliveQuery : readQuery);
        } catch (DatabaseException e) {
            if (!dialect.isMysql() || !needsAliveRow) {
                throw e;
            }
            GateRow row = read(connection, readQuery); // throws too unless lockstep_alive was the cause
            ignoreAliveTable(e);
            return row;
        }
    }

    private GateRow read(Connection connection, String query) throws SQLException {
        try (PreparedStatement statement = connection.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                throw SqlErrors.rowsMissing(dialect, "Table lockstep_gate has no row with the id 1.");
            }
            String currentTag = currentServerTag(connection, row.getString(5), row.getString(4));
            if (row.getBoolean(3)) {
                throw SqlErrors.readOnlyError();
            }
            long version = row.getLong(1);
            String text = row.getString(2);
            boolean alive = row.getBoolean(6) && !text.isBlank();
            Matcher tagMatcher = SERVER_TAG_PATTERN.matcher(text);
            boolean tagged = tagMatcher.find();
            writtenElsewhere = tagged && !tagMatcher.group(1).equals(currentTag);
            if (tagged) {
                return new GateRow(version, stripServerTag(text), alive && !writtenElsewhere);
            }
            if (alive && (!dialect.isMysql() || hasLegacyAliveRow(connection, version))) {
                write(connection, version, text, "changed"); // a valid legacy row: add the tag, keep its timestamp
                return read(connection);
            }
            return new GateRow(version, text, false);
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    /** Cached per session, since querying the start time costs MySQL far more than reading a row. */
    private String currentServerTag(Connection connection, String sessionId, String server) throws SQLException {
        ServerSession current = serverSession;
        if (current == null || !current.equals(new ServerSession(connection, sessionId, server, current.serverTag))) {
            current = new ServerSession(connection, sessionId, server, computeServerTag(connection, server));
            serverSession = current;
        }
        return current.serverTag;
    }

    private String computeServerTag(Connection connection, String server) throws SQLException {
        String query = dialect.startTimeQuery();
        String start = query == null ? "" : Sql.queryString(connection, query);
        if (query != null && start.isEmpty()) {
            throw new DatabaseException(
                    "The database server does not report its start time, so a crash would go undetected."
                            + " Expected a result from: " + query + ". With this server, use the consistency level"
                            + " 'soon-equal', which allows briefly stale reads.");
        }
        return Digest.of(server + " " + start);
    }

    /**
     * Whether a legacy process could start unnoticed. Normally it reveals itself by resetting the gate. It may skip that if MySQL still has
     * an alive row that a legacy process wrote ({@code server >= 0}).
     */
    public boolean mayHideLegacyProcess(Connection connection) throws SQLException {
        return dialect.isMysql()
                && !aliveTableEngine(connection).isEmpty()
                && Sql.queryBoolean(connection, "exists (select 1 from lockstep_alive where server >= 0)");
    }

    /** The MySQL storage engine of {@code lockstep_alive}; empty if the table does not exist. */
    private static String aliveTableEngine(Connection connection) throws SQLException {
        return Sql.queryString(
                connection,
                "select engine from information_schema.tables where table_schema = database() and table_name = 'lockstep_alive'");
    }

    /**
     * Whether a transaction has locked the gate row. An update must not wait for it, since that transaction may be waiting to use this
     * connection.
     */
    public boolean isRowLocked(Connection connection) throws SQLException {
        try {
            return Sql.queryString(connection, "select id from lockstep_gate where id = 1 for update skip locked")
                    .isEmpty();
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    /** The check by which legacy processes detect a MySQL crash: a MEMORY table loses its rows. */
    private static boolean hasLegacyAliveRow(Connection connection, long version) throws SQLException {
        return aliveTableEngine(connection).equals("MEMORY")
                && Sql.queryBoolean(
                        connection,
                        "exists (select 1 from lockstep_alive where server = @@server_id and since <= " + version
                                + ")");
    }

    /**
     * Reads the gate on another server. Returns its version if it has that server's own tag, and so did not arrive by replication; else -1.
     */
    public long versionIfWrittenBy(Connection other, String schema, String server) throws SQLException {
        String row = Sql.queryString(
                other,
                "select concat(version, ' ', state) from " + dialect.qualifiedTable(schema, "lockstep_gate")
                        + " where id = 1");
        Matcher tagMatcher = SERVER_TAG_PATTERN.matcher(row);
        return tagMatcher.find() && tagMatcher.group(1).equals(computeServerTag(other, server))
                ? Long.parseLong(row.substring(0, row.indexOf(' ')))
                : -1;
    }

    /**
     * Writes a new state if the row still has the expected version.
     *
     * @param connection the connection that read the row
     * @param state must have only new epoch IDs, which invalidates all entries, if the expected row is invalid
     * @return false if another process was faster: read again
     */
    public boolean compareAndSet(Connection connection, GateRow expected, String state) throws SQLException {
        IsolationChecks.requireAutocommit(connection);
        try {
            boolean changed = write(connection, expected.version(), state, nowExpression);
            if (changed && !expected.isValid() && !dialect.isMysql()) {
                // Write format 2 if the state assumes that no legacy process runs. A legacy process accepts only
                // format 1, so it would reset the gate, which removes that assumption.
                upsertAliveRow(
                        connection,
                        state.contains(NearLease.NO_LEGACY_PROCESSES.serialize()) ? 2 : 1,
                        expected.version() + 1);
            } else if (changed && !expected.isValid() && needsAliveRow) {
                insertMysqlAliveRow(connection, state, expected.version() + 1);
            }
            return changed;
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    /** Returns whether the row still had this version. {@code changedExpression} is the SQL for the timestamp column {@code changed}. */
    private boolean write(Connection connection, long version, String state, String changedExpression)
            throws SQLException {
        try (PreparedStatement update =
                connection.prepareStatement("update lockstep_gate set version = version + 1, state = ?, changed = "
                        + changedExpression + " where id = 1 and version = ?")) {
            update.setString(1, state + SERVER_TAG_PREFIX + serverTag() + ":0");
            update.setLong(2, version);
            return update.executeUpdate() > 0;
        }
    }

    /**
     * Inserts an alive row, whose removal triggers the next reset. It has a unique ID and is never updated, since replication fails on
     * inserting a duplicate row or updating a row lost in a restart. Its {@code server} is -1, so legacy processes ignore it and still
     * reset the gate.
     */
    private void insertMysqlAliveRow(Connection connection, String state, long sinceVersion) {
        try (PreparedStatement insert =
                connection.prepareStatement("insert into lockstep_alive (id, server, since) values (?, -1, ?)")) {
            if (!Sql.queryBoolean(
                    connection, "exists (select 1 from lockstep_alive where since <= " + sinceVersion + ")")) {
                insert.setInt(1, state.hashCode() | Integer.MIN_VALUE); // a reset state has random epoch IDs
                insert.setLong(2, sinceVersion);
                insert.executeUpdate();
            }
        } catch (SQLException e) {
            ignoreAliveTable(e);
        }
    }

    private void upsertAliveRow(Connection connection, int format, long sinceVersion) throws SQLException {
        String row = " into lockstep_alive (id, server, since) values (1, ?, ?)";
        try (PreparedStatement upsert = connection.prepareStatement(
                dialect == Dialect.H2
                        ? "merge" + row
                        : "insert" + row
                                + " on conflict (id) do update set server = excluded.server, since = excluded.since")) {
            upsert.setLong(1, format);
            upsert.setLong(2, sinceVersion);
            upsert.executeUpdate();
        }
    }
}
