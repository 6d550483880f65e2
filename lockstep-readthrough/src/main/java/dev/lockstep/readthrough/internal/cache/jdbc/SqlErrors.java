package dev.lockstep.readthrough.internal.cache.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import java.sql.SQLException;

/** Translates permanent database errors into exceptions that have a reason and say what to do. */
public final class SqlErrors {

    private static final int ER_LOCK_WAIT_TIMEOUT = 1205;

    private SqlErrors() {}

    /** Returns a {@link DatabaseException} for a missing table, a missing privilege or a read-only server; otherwise the same exception. */
    public static SQLException translate(Dialect dialect, SQLException error) {
        if (error instanceof DatabaseException) {
            return error;
        }
        String state = String.valueOf(error.getSQLState());
        int code = error.getErrorCode();
        boolean missing = switch (dialect) {
            case POSTGRESQL -> state.equals("42P01") || state.equals("42703");
            // 3D000: the connection has no default schema.
            case MYSQL, MARIADB, H2 -> state.matches("3D000|42S0[234]|42S22");
        };
        if (missing) {
            return new DatabaseException(
                    Reason.TABLE_MISSING,
                    "A Lockstep table is missing: " + oneLineMessage(error)
                            + " The table must be in the connection's default schema. Run the migration for " + dialect
                            + " (" + dialect.migrationFile() + " in the lockstep-readthrough jar).",
                    error);
        }
        boolean forbidden = switch (dialect) {
            case POSTGRESQL -> state.equals("42501");
            case MYSQL, MARIADB -> code == 1142 || code == 1143 || code == 1044;
            case H2 -> code == 90096;
        };
        if (forbidden) {
            return new DatabaseException(
                    Reason.RIGHT_MISSING,
                    "The database user lacks a permission: " + oneLineMessage(error)
                            + " Grant the permissions listed at the end of " + dialect.migrationFile() + ".",
                    error);
        }
        boolean readOnly = switch (dialect) {
            // 0A000: a replica cannot access an unlogged table.
            case POSTGRESQL -> state.equals("0A000") || state.equals("25006");
            case MYSQL, MARIADB -> code == 1290 || code == 1792 || code == 1836;
            case H2 -> code == 90097;
        };
        return readOnly ? new DatabaseException(Reason.REPLICA, readOnlyMessage(oneLineMessage(error)), error) : error;
    }

    /** Whether PostgreSQL lacks a statement that the driver has prepared, or already has one of that name. */
    static boolean isPreparedStatementMismatch(SQLException error) {
        return "26000".equals(error.getSQLState()) || "42P05".equals(error.getSQLState());
    }

    /** A table lacks rows that the migration inserts. */
    static DatabaseException rowsMissing(Dialect dialect, String seenAndExpected) {
        return new DatabaseException(
                Reason.TABLE_MISSING,
                seenAndExpected + " Run the migration for " + dialect + " again to add the missing rows ("
                        + dialect.migrationFile() + " in the lockstep-readthrough jar).");
    }

    /** This connection leads to a copy of the database, which does not see the writers' locks. */
    static DatabaseException readOnlyError() {
        return new DatabaseException(
                Reason.REPLICA, readOnlyMessage("the server reports that it is a replica, or accepts no writes."));
    }

    private static String readOnlyMessage(String detail) {
        return "The database connection is read-only: " + detail
                + " The cache requires a read-write connection to the primary.";
    }

    /** In one line, with a full stop. */
    public static String oneLineMessage(SQLException error) {
        String message = String.valueOf(error.getMessage())
                .replaceAll("^ERROR: |\\s+Position: \\d+", "")
                .strip()
                .replaceAll("\\s+", " ");
        return message.endsWith(".") ? message : message + ".";
    }

    /** Whether a statement timed out waiting for a lock, as during a backup or a migration. */
    public static boolean isLockTimeout(SQLException failure) {
        return "55P03".equals(failure.getSQLState()) || failure.getErrorCode() == ER_LOCK_WAIT_TIMEOUT;
    }
}
