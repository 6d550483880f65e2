package dev.lockstep.readthrough.internal.follow.log;

import java.sql.SQLException;

/** Thrown when the reader of PostgreSQL's log drops its replication slot, because an open transaction keeps it from starting or advancing. */
public final class OpenTransactionException extends SQLException {
    public OpenTransactionException(String message) {
        super(message);
    }
}
