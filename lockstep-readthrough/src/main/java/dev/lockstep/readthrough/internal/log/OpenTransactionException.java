package dev.lockstep.readthrough.internal.log;

import java.sql.SQLException;

/** Thrown when a follower gives up because of a long transaction. Its next attempt is likely to wait for the same one. */
public final class OpenTransactionException extends SQLException {
    OpenTransactionException(String message) {
        super(message);
    }
}
