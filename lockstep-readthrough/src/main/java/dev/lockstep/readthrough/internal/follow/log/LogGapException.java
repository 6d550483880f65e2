package dev.lockstep.readthrough.internal.follow.log;

import java.sql.SQLException;

/** Thrown when the reader of a database's change log may have missed a change. The log is closed, and its caches are cleared. */
public final class LogGapException extends SQLException {

    private final ClearCause cause;

    public LogGapException(ClearCause cause, String detail) {
        super(detail);
        this.cause = cause;
    }

    /** The reason for emptying the caches. */
    public ClearCause clearCause() {
        return cause;
    }
}
