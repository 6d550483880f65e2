package dev.lockstep.readthrough.internal.jdbc;

import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.DatabaseException.Reason;
import java.sql.SQLException;

/** Turns a database's lasting errors into exceptions that have a reason and say what to do. */
public final class SqlErrors {

    private SqlErrors() {}

    /** The same exception, or a better one if the reason is known to be the tables, the rights or a replica. */
    public static SQLException explained(Database database, SQLException refusal) {
        if (refusal instanceof DatabaseException) {
            return refusal;
        }
        String state = String.valueOf(refusal.getSQLState());
        int code = refusal.getErrorCode();
        boolean missing = switch (database) {
            case POSTGRESQL -> state.equals("42P01") || state.equals("42703");
            // The first is a connection to no schema at all.
            case MYSQL, MARIADB, H2 -> state.matches("3D000|42S0[234]|42S22");
        };
        if (missing) {
            return new DatabaseException(
                    Reason.TABLE_MISSING,
                    "A table of Lockstep is missing: " + said(refusal)
                            + " Expected it where this connection looks for tables"
                            + " without a schema's name. Run the migration for " + database + ", "
                            + database.migrationFile()
                            + " in the jar of lockstep-readthrough.",
                    refusal);
        }
        boolean forbidden = switch (database) {
            case POSTGRESQL -> state.equals("42501");
            case MYSQL, MARIADB -> code == 1142 || code == 1143 || code == 1044;
            case H2 -> code == 90096;
        };
        if (forbidden) {
            return new DatabaseException(
                    Reason.RIGHT_MISSING,
                    "The user of this connection lacks a permission: " + said(refusal)
                            + " Expected those that the last lines of " + database.migrationFile()
                            + " name. Grant them.",
                    refusal);
        }
        boolean readOnly = switch (database) {
            // The first is what a replica says of a table that is not logged, and so is not there.
            case POSTGRESQL -> state.equals("0A000") || state.equals("25006");
            case MYSQL, MARIADB -> code == 1290 || code == 1792 || code == 1836;
            case H2 -> code == 90097;
        };
        return readOnly ? new DatabaseException(Reason.REPLICA, onlyReads(said(refusal)), refusal) : refusal;
    }

    /** A table lacks rows that the migration inserts. */
    static DatabaseException rowsMissing(Database database, String seenAndExpected) {
        return new DatabaseException(
                Reason.TABLE_MISSING,
                seenAndExpected + " Run the migration for " + database + " again, " + database.migrationFile()
                        + " in the jar of lockstep-readthrough: it adds what is missing.");
    }

    /** This connection leads to a copy of the database, which does not see the writers' locks. */
    static DatabaseException replica() {
        return new DatabaseException(
                Reason.REPLICA, onlyReads("the server says that it is a replica, or accepts no writes."));
    }

    private static String onlyReads(String seen) {
        return "This connection only reads: " + seen
                + " Expected one to the server that accepts the writes, since locks and"
                + " the newest commits are only there. Connect to that one, and not for reading only.";
    }

    /** In one line, with a full stop. */
    public static String said(SQLException refusal) {
        String message = String.valueOf(refusal.getMessage()).strip().replaceAll("\\s+", " ");
        return message.endsWith(".") ? message : message + ".";
    }
}
