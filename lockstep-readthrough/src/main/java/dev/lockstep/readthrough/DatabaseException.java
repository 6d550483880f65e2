package dev.lockstep.readthrough;

import java.sql.SQLException;

/**
 * Thrown when the database or a connection does not meet the cache's requirements: a table or a privilege is missing, the connection is
 * read-only, or it reads from an old snapshot. The message says what was found, what was expected, and what to do.
 */
public final class DatabaseException extends SQLException {

    /** The reasons on which callers act. */
    public enum Reason {
        /** A table of Lockstep, or one of its rows, is missing. */
        TABLE_MISSING,
        /** The database user lacks a privilege. */
        RIGHT_MISSING,
        /** The connection does not lead to the primary. */
        REPLICA,
        /** Another session has locked Lockstep's lock table. */
        TABLE_LOCKED,
        /** Any other reason; see the message. */
        OTHER
    }

    private final Reason reason;

    public DatabaseException(String message) {
        this(Reason.OTHER, message);
    }

    public DatabaseException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    public DatabaseException(Reason reason, String message, SQLException cause) {
        super(message, cause.getSQLState(), cause.getErrorCode(), cause);
        this.reason = reason;
    }

    /** Whether a table of Lockstep or one of its rows is missing, so that {@link CachedDatabase#migration} helps. */
    public boolean isTableMissing() {
        return reason == Reason.TABLE_MISSING;
    }

    /** The kind of failure. */
    public Reason reason() {
        return reason;
    }
}
