package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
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
 * The database locks that show which cache keys a writer is changing.
 *
 * <p>A writer takes the locks of its keys before it deletes them in Redis, and the database releases them when the transaction ends. Before
 * a reader loads a value to cache, it checks that the key's lock is free. If so, its next statement sees the commits of all writers that
 * deleted the key earlier. LockOrderIT tests that the databases keep this order.
 *
 * <p>There are 1,024 locks, chosen by a hash of the Redis key. A collision only causes a loaded value to go uncached now and then. Writers
 * take shared locks (except in H2, which has none) and so never wait for one another. A reader's check does not wait, except briefly on
 * MariaDB, which may abort the check to break a deadlock. {@code LockBudget} limits how many locks a transaction takes.
 *
 * <p>PostgreSQL releases a lock on a rollback to an earlier savepoint, so locks are taken at the end of the outermost transaction. On H2
 * they must be taken in one call, after all changes, or writers may deadlock.
 */
public final class WriterLocks {

    public static final int COUNT = 1024;

    /** Sets our advisory locks apart from the application's own, in PostgreSQL: the letters LOCK. */
    private static final int ADVISORY_LOCK_CLASS = 0x4C4F434B;

    private static final int H2_ADMIN_RIGHTS_REQUIRED = 90040;

    /**
     * The result of acquiring locks.
     *
     * @param server the ID of the server that holds them
     * @param hasWrittenNothing whether the transaction has no writes so far; false if the database cannot tell
     */
    public record Acquisition(String server, boolean hasWrittenNothing) {}

    private final Dialect dialect;
    private final String table;
    private final String acquireSql;
    private final String findFreeSql;

    /** @param schema of the table of locks; empty for the default schema of each connection */
    public WriterLocks(Dialect dialect, String schema) {
        this.dialect = dialect;
        table = dialect.qualifiedTable(schema, "lockstep_lock");
        String readOnly = dialect.readOnlyExpression();
        // Result columns of acquireSql: 1 read-only, 2 server ID. Of findFreeSql: 1 a free lock's ID, 2 read-only.
        String selectServer = "select " + readOnly + ", " + dialect.serverIdExpression();
        acquireSql = switch (dialect) {
            case POSTGRESQL -> selectServer;
            // Without the hint the optimizer may scan the table, and lock all of it.
            case MYSQL, MARIADB ->
                selectServer + " from " + table + " force index (primary) where id in (:ids) lock in share mode";
            case H2 -> selectServer + " from " + table + " where id in (:ids) order by id for update";
        };
        findFreeSql = switch (dialect) {
            case POSTGRESQL ->
                "select id, " + readOnly + " from unnest(cast(? as int[])) id where case"
                        + " when pg_try_advisory_lock(" + ADVISORY_LOCK_CLASS + ", id) then pg_advisory_unlock("
                        + ADVISORY_LOCK_CLASS + ", id)"
                        + " else false end";
            case MYSQL ->
                "select /*+ set_var(lock_wait_timeout = 1) */ id, " + readOnly + " from " + table
                        + " where id in (:ids) for update skip locked";
            // In MariaDB, SKIP LOCKED waits briefly. If the reader held another lock during that wait, a writer could
            // deadlock with it and fail. So the loop tests one lock at a time. sql_mode is reset because ORACLE mode
            // has another loop syntax.
            case MARIADB ->
                "set statement sql_mode = '', lock_wait_timeout = 0 for execute immediate '"
                        + ("begin not atomic for one in (select id from " + table + " where id in (:ids)) do"
                                        + " select id, " + readOnly
                                        + " from " + table + " where id = one.id for update skip locked; end for; end")
                                .replace("'", "''")
                        + "'";
            case H2 -> "select id, " + readOnly + " from " + table + " where id in (:ids) for update skip locked";
        };
    }

    /** The lock of a key, by its bytes in Redis: the same in every process, and in every language that has a CRC-32. */
    public static int lockIdOf(byte[] key) {
        CRC32 sum = new CRC32();
        sum.update(key);
        return (int) (sum.getValue() % COUNT);
    }

    /** For a writer: holds these locks, at least one, until the transaction of this connection has ended. One round trip. */
    public Acquisition acquire(Connection transaction, BitSet lockIds) throws SQLException {
        IsolationChecks.requireTransaction(transaction);
        try {
            return dialect == Dialect.POSTGRESQL
                    ? acquireAdvisoryLocks(transaction, lockIds)
                    : acquireRowLocks(transaction, lockIds);
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
    }

    private Acquisition acquireAdvisoryLocks(Connection transaction, BitSet lockIds) throws SQLException {
        boolean singleLock = lockIds.cardinality() == 1; // the server plans a statement with an array each time
        String lockExpression = singleLock
                ? "pg_advisory_xact_lock_shared(" + ADVISORY_LOCK_CLASS + ", ?)"
                : "count(pg_advisory_xact_lock_shared(" + ADVISORY_LOCK_CLASS
                        + ", id)) from unnest(cast(? as int[])) id";
        // Column 3 is whether the transaction has written nothing; it is SQL null if the server cannot report that.
        try (PreparedStatement statement = transaction.prepareStatement(
                acquireSql + ", " + dialect.noWritesExpression(transaction.getMetaData()) + ", " + lockExpression)) {
            statement.setObject(1, singleLock ? lockIds.nextSetBit(0) : "{" + joinIds(lockIds) + "}");
            try (ResultSet row = statement.executeQuery()) {
                row.next();
                requireWritable(row);
                return new Acquisition(row.getString(2), row.getBoolean(3));
            }
        }
    }

    private Acquisition acquireRowLocks(Connection transaction, BitSet lockIds) throws SQLException {
        try (Statement statement = transaction.createStatement();
                ResultSet rows = statement.executeQuery(acquireSql.replace(":ids", joinIds(lockIds)))) {
            String server = "";
            int missing = lockIds.cardinality();
            for (; rows.next(); missing--) {
                requireWritable(rows);
                server = rows.getString(2);
            }
            if (missing > 0) {
                throw missingRowsError(missing + " of the " + lockIds.cardinality() + " requested rows");
            }
            return new Acquisition(server, /* hasWrittenNothing= */ false);
        }
    }

    private static void requireWritable(ResultSet row) throws SQLException {
        if (row.getBoolean(1)) {
            throw SqlErrors.readOnlyError();
        }
    }

    private static String joinIds(BitSet lockIds) {
        return lockIds.stream().mapToObj(Integer::toString).collect(Collectors.joining(","));
    }

    /**
     * Returns the subset of these locks that no writer holds, using at most one statement. A check takes each lock briefly, so concurrent
     * checks may report a free lock as held.
     *
     * @param connection a connection in autocommit
     */
    public BitSet findFree(Connection connection, BitSet lockIds) throws SQLException {
        if (lockIds.isEmpty()) {
            return new BitSet();
        }
        IsolationChecks.requireAutocommit(connection);
        String ids = joinIds(lockIds);
        try {
            if (dialect == Dialect.POSTGRESQL) {
                try (PreparedStatement statement = connection.prepareStatement(findFreeSql)) {
                    statement.setString(1, "{" + ids + "}");
                    statement.execute();
                    return readFreeLockIds(statement);
                }
            }
            try (Statement statement = connection.createStatement()) { // the SQL varies, so it is not prepared
                statement.execute(findFreeSql.replace(":ids", ids));
                return readFreeLockIds(statement);
            }
        } catch (SQLException e) {
            if (dialect.isMysql() && SqlErrors.isLockTimeout(e)) {
                throw new DatabaseException(
                        Reason.TABLE_LOCKED, "The entire table lockstep_lock is locked, for example by a backup.", e);
            }
            throw SqlErrors.translate(dialect, e);
        }
    }

    private static BitSet readFreeLockIds(Statement statement) throws SQLException {
        BitSet freeLockIds = new BitSet(COUNT);
        for (ResultSet rows = statement.getResultSet(); rows != null; rows = nextResultSet(statement)) {
            while (rows.next()) {
                if (rows.getBoolean(2)) {
                    throw SqlErrors.readOnlyError();
                }
                freeLockIds.set(rows.getInt(1));
            }
        }
        return freeLockIds;
    }

    private static @Nullable ResultSet nextResultSet(Statement statement) throws SQLException {
        return statement.getMoreResults() ? statement.getResultSet() : null;
    }

    /**
     * H2 releases a transaction's locks just before it invalidates its cached query results, so a reader that finds a lock free could get
     * an older result. This turns that cache off for the whole database, if the user has the right to.
     */
    public void disableResultCache(Connection connection) throws SQLException {
        if (dialect == Dialect.H2) {
            try (Statement statement = connection.createStatement()) {
                statement.execute("set optimize_reuse_results 0");
            } catch (SQLException e) {
                if (e.getErrorCode() != H2_ADMIN_RIGHTS_REQUIRED) {
                    throw e;
                }
            }
        }
    }

    /** Checks that no row is missing: readers would take it for a held lock, and cache nothing. */
    public void verifyTable(Connection connection) throws SQLException {
        if (dialect == Dialect.POSTGRESQL) {
            return; // its locks need no rows
        }
        try (PreparedStatement count = connection.prepareStatement(
                        "select count(*) from " + table + " where id between 0 and " + (COUNT - 1));
                ResultSet row = count.executeQuery()) {
            row.next();
            if (row.getInt(1) != COUNT) {
                throw missingRowsError(COUNT - row.getInt(1) + " of " + COUNT + " rows");
            }
        } catch (SQLException e) {
            throw SqlErrors.translate(dialect, e);
        }
        verifyLockQuery(connection);
    }

    /** If the database always rejects the readers' query, every lock would appear held forever. */
    private void verifyLockQuery(Connection connection) throws SQLException {
        try {
            findFree(connection, BitSet.valueOf(new long[] {1})); // any lock will do; this is lock 0
        } catch (SQLException e) {
            if (e instanceof DatabaseException translated && translated.reason() == Reason.TABLE_LOCKED) {
                return;
            }
            String state = e.getSQLState();
            // Rethrow unless the statement itself was rejected: by the database (SQL state 42...), or by a filter of
            // the pool (no state).
            if (e instanceof DatabaseException || (state != null && !state.startsWith("42"))) {
                throw e;
            }
            throw new DatabaseException(
                    Reason.OTHER,
                    "The database rejected the query that checks for write locks: " + SqlErrors.oneLineMessage(e)
                            + " Nothing can be cached without this query. If the connection pool has an SQL filter,"
                            + " configure it to allow the query.",
                    e);
        }
    }

    private DatabaseException missingRowsError(String missing) {
        return SqlErrors.rowsMissing(
                dialect, "Table lockstep_lock is missing " + missing + ". Expected the ids 0 to " + (COUNT - 1) + ".");
    }
}
