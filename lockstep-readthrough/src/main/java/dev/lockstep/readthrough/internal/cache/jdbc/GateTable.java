package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.format.Digest;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateText;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Objects;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Reads the gate's row in {@code lockstep_gate}, and updates it by compare-and-set.
 *
 * <p>A database crash or failover may lose commits whose values are already cached. This class detects that, and reports the row as
 * <em>invalid</em>. The caller then resets the gate. There are two checks:
 *
 * <ul>
 *   <li>The row's <em>server tag</em>, a hash of the identity and start time of the server that wrote it, must match the current server.
 *       This needs only an ordinary row, which every kind of replication carries.
 *   <li>An <em>alive row</em> must exist in {@code lockstep_alive}, a table that a crash empties. This covers PostgreSQL, which recovers
 *       from the crash of one of its processes without a new start time, and H2, which has no server. The alive row is written after a
 *       reset and holds the new gate version, so that it does not validate the gate from before the reset.
 * </ul>
 *
 * <p>MySQL and MariaDB get a new start time after any crash, so they need no alive row.
 */
public final class GateTable {

    /** The server at the other end of a connection; a proxy or a driver may change the session behind it. */
    private record ServerSession(Connection connection, String sessionId, String server, String serverTag) {}

    private final Dialect dialect;
    private final String readQuery;
    private final String nowExpression;
    private volatile @Nullable ServerSession serverSession;
    private volatile boolean writtenElsewhere;

    public GateTable(Dialect dialect) {
        this.dialect = dialect;
        nowExpression = switch (dialect) {
            case POSTGRESQL -> "clock_timestamp()";
            case MYSQL, MARIADB -> "utc_timestamp(6)"; // whatever the connection's time zone is
            case H2 -> "current_timestamp";
        };
        // read() names the columns. In lockstep_alive, "since" is the first valid version of the gate.
        readQuery = "select version, state, " + dialect.refusesWritesExpression() + ", " + dialect.serverIdExpression()
                + (dialect.isMysql()
                        ? ", @@pseudo_thread_id, true"
                        : ", 0, exists (select 1 from lockstep_alive where since <= version)")
                + " from lockstep_gate where id = 1";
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
     * Reads the gate, determines whether it is valid, and remembers which server has answered. Throws if that refuses writes.
     *
     * @param connection a connection in autocommit, separate from the application's transactions
     */
    public GateRow read(Connection connection) throws SQLException {
        IsolationChecks.requireAutocommit(connection);
        try (PreparedStatement statement = connection.prepareStatement(readQuery);
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                throw SqlErrors.rowsMissing(dialect, "Table lockstep_gate has no row with the id 1.");
            }
            long version = row.getLong(1);
            String text = row.getString(2);
            boolean refusesWrites = row.getBoolean(3);
            String server = row.getString(4);
            String sessionId = row.getString(5);
            boolean hasAliveRow = row.getBoolean(6);
            String currentTag = recordSessionAndGetTag(connection, sessionId, server);
            if (refusesWrites) {
                throw SqlErrors.readOnlyError();
            }
            String tag = GateText.serverTagOf(text);
            writtenElsewhere = tag != null && !tag.equals(currentTag);
            return new GateRow(version, parse(text), hasAliveRow && currentTag.equals(tag));
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    public static GateState parse(String text) throws DatabaseException {
        try {
            return GateText.parse(text);
        } catch (IllegalArgumentException e) {
            throw new DatabaseException(String.valueOf(e.getMessage()));
        }
    }

    /** Computes the tag only if the connection, session or server is new: querying the start time costs MySQL far more than a row. */
    private String recordSessionAndGetTag(Connection connection, String sessionId, String server) throws SQLException {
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

    /** Reads the gate on another server. Returns its version only if it has that server's own tag, and so did not arrive by replication. */
    public OptionalLong versionIfWrittenBy(Connection other, String schema, String server) throws SQLException {
        String row = Sql.queryString(
                other,
                "select concat(version, ' ', state) from " + dialect.qualifiedTable(schema, "lockstep_gate")
                        + " where id = 1");
        return computeServerTag(other, server).equals(GateText.serverTagOf(row))
                ? OptionalLong.of(Long.parseLong(row.substring(0, row.indexOf(' '))))
                : OptionalLong.empty();
    }

    /**
     * Writes a new state if the row still has the expected version.
     *
     * @param connection the connection that read the row
     * @param state must have only new epoch IDs, which invalidates all entries, if the expected row is invalid
     * @return false if another process was faster: read again
     */
    public boolean compareAndSet(Connection connection, GateRow expected, GateState state) throws SQLException {
        IsolationChecks.requireAutocommit(connection);
        try (PreparedStatement update =
                connection.prepareStatement("update lockstep_gate set version = version + 1, state = ?, changed = "
                        + nowExpression + " where id = 1 and version = ?")) {
            update.setString(1, GateText.format(state, serverTag()));
            update.setLong(2, expected.version());
            boolean changed = update.executeUpdate() > 0;
            if (changed && !expected.isValid() && !dialect.isMysql()) {
                upsertAliveRow(connection, expected.version() + 1);
            }
            return changed;
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    /** Despite its name, the column {@code server} holds the version of the tables' layout, which is 2. */
    private void upsertAliveRow(Connection connection, long sinceVersion) throws SQLException {
        String row = " into lockstep_alive (id, server, since) values (1, 2, ?)";
        try (PreparedStatement upsert = connection.prepareStatement(
                dialect == Dialect.H2
                        ? "merge" + row
                        : "insert" + row
                                + " on conflict (id) do update set server = excluded.server, since = excluded.since")) {
            upsert.setLong(1, sinceVersion);
            upsert.executeUpdate();
        }
    }
}
