package dev.lockstep.readthrough.internal.primary;

import dev.lockstep.readthrough.internal.jdbc.Database;

/**
 * The server that answers the reads of a connection.
 *
 * @param server as {@link Database#server} names it
 */
public record Origin(Kind kind, String server) {

    public enum Kind {
        PRIMARY,
        /** A new primary that this process did not know yet. */
        SUCCESSOR,
        /** A server that was the primary before. It may still take writes. */
        FORMER,
        /** A replica, or an unrelated server. */
        OTHER,
        /** A proxy chooses the server for each statement, so another connection would do no better. */
        SPLIT
    }

    /** Whether the server has every commit. */
    public boolean isNewest() {
        return kind == Kind.PRIMARY || kind == Kind.SUCCESSOR;
    }
}
