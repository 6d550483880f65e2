package dev.lockstep.readthrough;

import java.sql.SQLException;

/**
 * The database, or this connection to it, is not what the cache needs: a table or a right is missing, the connection only
 * reads, or it shows older commits. The message says what was seen, what was expected, and what to do next.
 */
public final class DatabaseException extends SQLException {

    /** The reasons on which callers act. */
    enum Reason {
        TABLE_MISSING,
        RIGHT_MISSING,
        REPLICA,
        TABLE_LOCKED,
        OTHER
    }

    private final Reason reason;

    DatabaseException(String message) {
        this(Reason.OTHER, message);
    }

    DatabaseException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    DatabaseException(Reason reason, String message, SQLException cause) {
        super(message, cause.getSQLState(), cause.getErrorCode(), cause);
        this.reason = reason;
    }

    /** Whether a table of Lockstep or one of its rows is missing, so that {@link CachedDatabase#migration} helps. */
    public boolean isTableMissing() {
        return reason == Reason.TABLE_MISSING;
    }

    Reason reason() {
        return reason;
    }
}
