package dev.lockstep.readthrough.internal.follow.sql;

/** Ends the scan of a statement whose reads cannot be determined. The message never quotes a literal. */
final class UnsupportedSqlException extends Exception {
    UnsupportedSqlException(String message) {
        super(message, null, false, false);
    }
}
