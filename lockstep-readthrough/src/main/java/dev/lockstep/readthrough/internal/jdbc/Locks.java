package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import dev.lockstep.readthrough.internal.log.LogSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.BitSet;
import java.util.stream.Collectors;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * The locks in the database that show which keys a writer is changing.
 *
 * <p>A writer holds the locks of its keys from before it deletes them in Redis until its transaction ends, in whatever way:
 * the database ensures that. A reader that wants to fill a key checks before its load whether the lock is free. If it is,
 * its next statement sees the commits of all writers that deleted the key before. LockOrderIT tests that the databases keep
 * this order.
 *
 * <p>There are 1,024 locks, chosen by a hash of the key as it is in Redis. Keys that share one cost a fill now and then,
 * nothing else. Writers take shared locks (except in H2, which has none) and so never wait for one another, in whatever
 * order they take them. A reader's check does not wait, except briefly on MariaDB, which may then end it to break a
 * deadlock. {@code LockBudget} limits how many a transaction takes.
 *
 * <p>Savepoints: PostgreSQL ends a lock at a rollback to an earlier savepoint. So the locks are taken at the end of the
 * outermost transaction. On H2 in one call, after all changes, or writers may find themselves in a deadlock.
 */
public final class Locks {

    public static final int COUNT = 1024;

    /** Sets our advisory locks apart from the application's own, in PostgreSQL: the letters LOCK. */
    private static final int FAMILY = 0x4C4F434B;

    /**
     * What a writer learns with its locks.
     *
     * @param server where it has them, as {@link Database#server} names it
     * @param hasWrittenNothing false also if the database cannot tell
     */
    public record Held(String server, boolean hasWrittenNothing) {}

    private final Database database;
    private final String table;
    private final String hold;
    private final String ask;

    /** @param schema of the table of locks; empty for the default schema of each connection */
    public Locks(Database database, String schema) {
        this.database = database;
        table = database.table(schema, "lockstep_lock");
        String onlyReads = database.onlyReads();
        String where = "select " + onlyReads + ", " + database.server();
        hold = switch (database) {
            case POSTGRESQL -> where;
            // Without the hint they scan the table, and lock all of it, once they think that cheaper.
            case MYSQL, MARIADB ->
                where + " from " + table + " force index (primary) where id in (:ids) lock in share mode";
            case H2 -> where + " from " + table + " where id in (:ids) order by id for update";
        };
        ask = switch (database) {
            case POSTGRESQL ->
                "select id, " + onlyReads + " from unnest(cast(? as int[])) id where case"
                        + " when pg_try_advisory_lock(" + FAMILY + ", id) then pg_advisory_unlock(" + FAMILY + ", id)"
                        + " else false end";
            case MYSQL ->
                "select /*+ set_var(lock_wait_timeout = 1) */ id, " + onlyReads + " from " + table
                        + " where id in (:ids) for update skip locked";
            // Skipping is a short wait there. A writer could deadlock with a reader that holds one lock
            // meanwhile, and would fail. So each is released before the next. Mode ORACLE has loops of its own.
            case MARIADB ->
                "set statement sql_mode = '', lock_wait_timeout = 0 for execute immediate '"
                        + ("begin not atomic for one in (select id from " + table + " where id in (:ids)) do"
                                        + " select id, " + onlyReads
                                        + " from " + table + " where id = one.id for update skip locked; end for; end")
                                .replace("'", "''")
                        + "'";
            case H2 -> "select id, " + onlyReads + " from " + table + " where id in (:ids) for update skip locked";
        };
    }

    /** The lock of a key, by its bytes in Redis: the same in every process, and in every language that has a CRC-32. */
    public static int of(byte[] key) {
        CRC32 sum = new CRC32();
        sum.update(key);
        return (int) (sum.getValue() % COUNT);
    }

    /** For a writer: holds these locks, at least one, until the transaction of this connection has ended. One round trip. */
    public Held hold(Connection transaction, BitSet locks) throws SQLException {
        IsolationChecks.mustBeInTransaction(transaction);
        try {
            return database == Database.POSTGRESQL ? holdAdvisory(transaction, locks) : holdRows(transaction, locks);
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
    }

    private Held holdAdvisory(Connection transaction, BitSet locks) throws SQLException {
        boolean one = locks.cardinality() == 1; // the server plans a statement with an array each time
        String take = one
                ? "pg_advisory_xact_lock_shared(" + FAMILY + ", ?)"
                : "count(pg_advisory_xact_lock_shared(" + FAMILY + ", id)) from unnest(cast(? as int[])) id";
        try (PreparedStatement statement = transaction.prepareStatement(
                hold + ", " + database.hasWrittenNothing(transaction.getMetaData()) + ", " + take)) {
            statement.setObject(1, one ? locks.nextSetBit(0) : "{" + ids(locks) + "}");
            try (ResultSet row = statement.executeQuery()) {
                row.next();
                mustAcceptWrites(row);
                return new Held(row.getString(2), row.getBoolean(3));
            }
        }
    }

    private Held holdRows(Connection transaction, BitSet locks) throws SQLException {
        try (Statement statement = transaction.createStatement();
                ResultSet rows = statement.executeQuery(hold.replace(":ids", ids(locks)))) {
            String server = "";
            int missing = locks.cardinality();
            for (; rows.next(); missing--) {
                mustAcceptWrites(rows);
                server = rows.getString(2);
            }
            if (missing > 0) {
                throw incomplete(missing + " of the " + locks.cardinality() + " rows asked for");
            }
            return new Held(server, false);
        }
    }

    private static void mustAcceptWrites(ResultSet row) throws SQLException {
        if (row.getBoolean(1)) {
            throw SqlErrors.replica();
        }
    }

    private static String ids(BitSet locks) {
        return locks.stream().mapToObj(Integer::toString).collect(Collectors.joining(","));
    }

    /**
     * For readers: those of these locks that no writer holds. One statement, or none. Two concurrent checks may both find a
     * lock taken.
     *
     * @param own a connection in autocommit
     */
    public BitSet free(Connection own, BitSet locks) throws SQLException {
        if (locks.isEmpty()) {
            return new BitSet();
        }
        IsolationChecks.mustBeInAutocommit(own);
        String ids = ids(locks);
        try {
            if (database == Database.POSTGRESQL) {
                try (PreparedStatement statement = own.prepareStatement(ask)) {
                    statement.setString(1, "{" + ids + "}");
                    statement.execute();
                    return answer(statement);
                }
            }
            try (Statement statement = own.createStatement()) { // a text for each set: not worth preparing
                statement.execute(ask.replace(":ids", ids));
                return answer(statement);
            }
        } catch (SQLException e) {
            if (database.isMysql() && LogSource.isLockTimeout(e)) {
                throw new DatabaseException(
                        Reason.TABLE_LOCKED,
                        "The table lockstep_lock is locked as a whole, for example by a backup.",
                        e);
            }
            throw SqlErrors.explained(database, e);
        }
    }

    private static BitSet answer(Statement statement) throws SQLException {
        BitSet answered = new BitSet(COUNT);
        for (ResultSet rows = statement.getResultSet(); rows != null; rows = next(statement)) {
            while (rows.next()) {
                if (rows.getBoolean(2)) {
                    throw SqlErrors.replica();
                }
                answered.set(rows.getInt(1));
            }
        }
        return answered;
    }

    private static @Nullable ResultSet next(Statement statement) throws SQLException {
        return statement.getMoreResults() ? statement.getResultSet() : null;
    }

    /** Checks that no row is missing: readers would take it for a held lock, and cache nothing. */
    public void mustBeThere(Connection own) throws SQLException {
        if (database == Database.POSTGRESQL) {
            return; // its locks need no rows
        }
        try (PreparedStatement count = own.prepareStatement(
                        "select count(*) from " + table + " where id between 0 and " + (COUNT - 1));
                ResultSet row = count.executeQuery()) {
            row.next();
            if (row.getInt(1) != COUNT) {
                throw incomplete(COUNT - row.getInt(1) + " of " + COUNT + " rows");
            }
        } catch (SQLException e) {
            throw SqlErrors.explained(database, e);
        }
        mayBeAsked(own);
    }

    /** If the database always refuses the readers' query, every lock looks locked forever, too. */
    private void mayBeAsked(Connection own) throws SQLException {
        try {
            free(own, BitSet.valueOf(new long[] {1}));
        } catch (SQLException e) {
            if (e instanceof DatabaseException known && known.reason() == Reason.TABLE_LOCKED) {
                return;
            }
            String state = e.getSQLState();
            // An error without an SQL state comes from the pool, such as a filter that rejects the statement.
            if (e instanceof DatabaseException || (state != null && !state.startsWith("42"))) {
                throw e;
            }
            throw new DatabaseException(
                    Reason.OTHER,
                    "The database refuses the query that looks for the locks of writers: " + SqlErrors.said(e)
                            + " Expected an answer, without which nothing can be kept. Let the connection pool's filters pass it.",
                    e);
        }
    }

    private DatabaseException incomplete(String missing) {
        return SqlErrors.rowsMissing(
                database,
                "Table lockstep_lock lacks " + missing + ". Expected the ids 0 to " + (COUNT - 1)
                        + ", each of which is a lock.");
    }
}
