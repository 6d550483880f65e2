package dev.lockstep.readthrough.internal.cache.primary;

/**
 * The database server that answers the reads of a connection, and its role.
 *
 * @param server a text that uniquely identifies the server
 */
public record ReadOrigin(Kind kind, String server) {

    public enum Kind {
        PRIMARY,
        /** A new primary that this process did not know yet. */
        SUCCESSOR,
        /** A server that was the primary before. It may still take writes. */
        FORMER_PRIMARY,
        /** A replica, or an unrelated server. */
        OTHER,
        /** A proxy chooses the server for each statement, so another connection would do no better. */
        SPLIT_BY_PROXY
    }

    public boolean hasAllCommits() {
        return kind == Kind.PRIMARY || kind == Kind.SUCCESSOR;
    }
}
