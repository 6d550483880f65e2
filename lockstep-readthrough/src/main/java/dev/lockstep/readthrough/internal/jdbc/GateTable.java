package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.format.Digest;
import dev.lockstep.readthrough.internal.protocol.Lease;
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
 * The gate as the database has it: one row, changed by compare and set.
 *
 * <p>A crash or a failover may take back commits whose values are in Redis already. So the row carries a mark of the server that wrote
 * it and of that server's start, and is valid only on that server, until it stops. A process that finds another mark changes the gate
 * so that all entries in Redis are void. This needs nothing but an ordinary row, which every kind of replication carries.
 *
 * <p>PostgreSQL recovers from the crash of one of its processes without a new start, and H2 has no server. There the row also needs one
 * in {@code lockstep_alive}, a table that does not survive a crash. That row is written after the gate, and names the gate's version: a
 * process that still reads the version before would trust it otherwise.
 *
 * <p>MySQL needs no such table. But users of the first release empty it to reset the cache, so while it exists the gate needs a row
 * there, too.
 */
public final class GateTable {

    /** Looks like the lease of a cache that cannot exist, so that the first release reads the row, and leaves the mark alone. */
    private static final String MARK = " " + Lease.PREFIX + "9999:";

    private static final Pattern MARKED = Pattern.compile(MARK + "([0-9a-z]+):0");

    /** The server at the other end of a connection; a proxy or a driver may change the session behind it. */
    private record Run(Connection connection, String session, String server, String mark) {}

    private final Database database;
    private final String read;
    private final String readWithAlive;
    private final String now;
    private final Warnings warnings = new Warnings();
    private volatile @Nullable Run run;
    private volatile boolean writtenElsewhere;
    /** Whether the gate needs a row in {@code lockstep_alive}. */
    private volatile boolean needsAlive;
    /** The session in which MySQL has refused a statement on that table. */
    private volatile @Nullable Run refusedAlive;

    public GateTable(Database database) {
        this.database = database;
        now = switch (database) {
            case POSTGRESQL -> "clock_timestamp()";
            case MYSQL, MARIADB -> "utc_timestamp(6)"; // whatever the connection's time zone is
            case H2 -> "current_timestamp";
        };
        String columns = "select version, state, " + database.refusesWrites() + ", " + database.server() + ", "
                + (database.isMysql() ? "@@pseudo_thread_id, " : "0, ");
        String from = " from lockstep_gate where id = 1";
        read = columns + "true" + from;
        readWithAlive = columns + "exists (select 1 from lockstep_alive where "
                + (database.isMysql() ? "" : "server in (1, 2) and ") + "since <= version)" + from;
        needsAlive = !database.isMysql();
    }

    /** Finds out whether MySQL has the table {@code lockstep_alive}: a restore may bring it back at any time. */
    public void lookForAlive(Connection own) throws SQLException {
        if (database.isMysql() && !needsAlive && (refusedAlive == null || !refusedAlive.equals(run))) {
            needsAlive = !engineOfAlive(own).isEmpty();
        }
    }

    /** The table may be dropped or locked away while processes run, and the cache works without it. */
    private void doWithoutAlive(SQLException refusal) {
        needsAlive = false;
        if (!(SqlErrors.explained(database, refusal) instanceof DatabaseException known && known.isTableMissing())) {
            refusedAlive = run;
            warnings.once(
                    "Emptying the table lockstep_alive does not reset the cache, since the database refuses its use: {} Drop"
                            + " that table, and reset the cache by: update lockstep_gate set state = '', version = version + 1",
                    SqlErrors.said(refusal));
        }
    }

    /** The state in the text of the row. */
    public static String unmarked(String text) {
        return MARKED.matcher(text).replaceAll("");
    }

    /** The server that answered the last read; empty if none has. */
    public String server() {
        Run last = run;
        return last == null ? "" : last.server;
    }

    /** The mark of that server, which changes when it restarts. */
    public String mark() {
        return Objects.requireNonNull(run).mark;
    }

    /** Whether the row of the last read had another mark. */
    public boolean wasWrittenElsewhere() {
        return writtenElsewhere;
    }

    /** @param own a connection in autocommit, apart from the application's transactions */
    public GateRow read(Connection own) throws SQLException {
        IsolationChecks.mustBeInAutocommit(own);
        try {
            return read(own, needsAlive ? readWithAlive : read);
        } catch (DatabaseException e) {
            if (!database.isMysql() || !needsAlive) {
                throw e;
            }
            GateRow row = read(own, read); // fails as well unless that table was the reason
            doWithoutAlive(e);
            return row;
        }
    }

    private GateRow read(Connection own, String query) throws SQLException {
        try (PreparedStatement statement = own.prepareStatement(query);
                ResultSet row = statement.executeQuery()) {
            if (!row.next()) {
                throw SqlErrors.rowsMissing(
                        database,
                        "Table lockstep_gate has no row with the id 1. Expected the one that the migration puts there.");
            }
            String here = identify(own, row.getString(5), row.getString(4));
            if (row.getBoolean(3)) {
                throw SqlErrors.replica();
            }
            long version = row.getLong(1);
            String text = row.getString(2);
            boolean alive = row.getBoolean(6) && !text.isBlank();
            Matcher mark = MARKED.matcher(text);
            boolean marked = mark.find();
            writtenElsewhere = marked && !mark.group(1).equals(here);
            if (marked) {
                return new GateRow(version, unmarked(text), alive && !writtenElsewhere);
            }
            if (alive && (!database.isMysql() || isAliveInMemory(own, version))) {
                write(own, version, text, "changed"); // the first release wrote it, and its values still count
                return read(own);
            }
            return new GateRow(version, text, false);
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
    }

    /** The mark of this server. Its start is asked for once in a session, since that costs MySQL far more than a row. */
    private String identify(Connection own, String session, String server) throws SQLException {
        Run known = run;
        if (known == null || !known.equals(new Run(own, session, server, known.mark))) {
            known = new Run(own, session, server, markOf(own, server));
            run = known;
        }
        return known.mark;
    }

    private String markOf(Connection connection, String server) throws SQLException {
        String query = database.start();
        String start = query == null ? "" : Sql.text(connection, query);
        if (query != null && start.isEmpty()) {
            throw new DatabaseException("This server does not say when it started, so that a crash would go unnoticed."
                    + " Expected an answer to: " + query + ". Use a cache that is soon-equal beside it.");
        }
        return Digest.of(server + " " + start);
    }

    /** Whether the first release could go on with a new gate and not renew it, which would hide that it is there. */
    public boolean hidesFirstRelease(Connection own) throws SQLException {
        return database.isMysql()
                && !engineOfAlive(own).isEmpty()
                && Sql.is(own, "exists (select 1 from lockstep_alive where server >= 0)");
    }

    private static String engineOfAlive(Connection own) throws SQLException {
        return Sql.text(
                own,
                "select engine from information_schema.tables where table_schema = database() and table_name = 'lockstep_alive'");
    }

    /** Whether a change would have to wait: a writer may hold the row, and may itself wait for this connection. */
    public boolean isHeld(Connection own) throws SQLException {
        try {
            return Sql.text(own, "select id from lockstep_gate where id = 1 for update skip locked")
                    .isEmpty();
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
    }

    /** How the first release notices a crash of MySQL. */
    private static boolean isAliveInMemory(Connection own, long version) throws SQLException {
        return engineOfAlive(own).equals("MEMORY")
                && Sql.is(
                        own,
                        "exists (select 1 from lockstep_alive where server = @@server_id and since <= " + version
                                + ")");
    }

    /** The version of the row on another server, if that server has written it itself; else -1. */
    public long ownVersion(Connection other, String schema, String server) throws SQLException {
        String row = Sql.text(
                other,
                "select concat(version, ' ', state) from " + database.table(schema, "lockstep_gate") + " where id = 1");
        Matcher mark = MARKED.matcher(row);
        return mark.find() && mark.group(1).equals(markOf(other, server))
                ? Long.parseLong(row.substring(0, row.indexOf(' ')))
                : -1;
    }

    /**
     * Gives the gate a new state if it still is as it was seen.
     *
     * @param own the connection that has {@linkplain #read read} the row
     * @param state if what was seen does not {@linkplain GateRow#counts count}, one in which every number is new
     * @return false if another process was faster: read again
     */
    public boolean change(Connection own, GateRow seen, String state) throws SQLException {
        IsolationChecks.mustBeInAutocommit(own);
        try {
            boolean changed = write(own, seen.version(), state, now);
            if (changed && !seen.counts() && !database.isMysql()) {
                // The first release accepts only 1. It renews the gate when it finds 2, and so shows that it is there.
                revive(own, state.contains(Lease.NO_FIRST_RELEASE.text()) ? 2 : 1, seen.version() + 1);
            } else if (changed && !seen.counts() && needsAlive) {
                addAlive(own, state, seen.version() + 1);
            }
            return changed;
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
    }

    private boolean write(Connection own, long version, String state, String time) throws SQLException {
        try (PreparedStatement change =
                own.prepareStatement("update lockstep_gate set version = version + 1, state = ?, changed = " + time
                        + " where id = 1 and version = ?")) {
            change.setString(1, state + MARK + mark() + ":0");
            change.setLong(2, version);
            return change.executeUpdate() > 0;
        }
    }

    /**
     * Gives MySQL's table a row whose loss shows the next reset. The row has an id of its own and is never changed, since a replica
     * stops at a row that it has already, or has lost in a restart. It names no server, so the first release still renews the gate.
     */
    private void addAlive(Connection own, String state, long since) {
        try (PreparedStatement add =
                own.prepareStatement("insert into lockstep_alive (id, server, since) values (?, -1, ?)")) {
            if (!Sql.is(own, "exists (select 1 from lockstep_alive where since <= " + since + ")")) {
                add.setInt(1, state.hashCode() | Integer.MIN_VALUE); // a renewed state has random numbers
                add.setLong(2, since);
                add.executeUpdate();
            }
        } catch (SQLException e) {
            doWithoutAlive(e);
        }
    }

    private void revive(Connection own, int format, long since) throws SQLException {
        String row = " into lockstep_alive (id, server, since) values (1, ?, ?)";
        try (PreparedStatement put = own.prepareStatement(
                database == Database.H2
                        ? "merge" + row
                        : "insert" + row
                                + " on conflict (id) do update set server = excluded.server, since = excluded.since")) {
            put.setLong(1, format);
            put.setLong(2, since);
            put.executeUpdate();
        }
    }
}
