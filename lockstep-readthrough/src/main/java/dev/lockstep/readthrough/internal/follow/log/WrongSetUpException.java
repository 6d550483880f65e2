package dev.lockstep.readthrough.internal.follow.log;

import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Thrown when the database's configuration prevents reading its change log. The message says why, and ends with any SQL that fixes it. */
public final class WrongSetUpException extends SQLException {

    /** Null unless a check has collected them. */
    public final transient @Nullable SetUpProblems problems;

    public WrongSetUpException(String message) {
        this(message, null);
    }

    WrongSetUpException(String message, @Nullable SetUpProblems problems) {
        super(message);
        this.problems = problems;
    }
}
