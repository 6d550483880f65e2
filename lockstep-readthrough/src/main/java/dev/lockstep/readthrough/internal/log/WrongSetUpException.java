package dev.lockstep.readthrough.internal.log;

import java.sql.SQLException;

/** Thrown when the database's configuration prevents reading its change log. The message says why, and ends with any SQL that fixes it. */
public final class WrongSetUpException extends SQLException {

    WrongSetUpException(String message) {
        super(message);
    }
}
