package dev.lockstep.topology;

/**
 * Why a server cannot be used, for code that decides by it.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum ProblemCause {
    /** The first poll has not completed. */
    NOT_POLLED,
    /** Nothing listens at the address. */
    CONNECTION_REFUSED,
    /** The host name does not resolve. */
    UNKNOWN_HOST,
    /** The network has no route to the host. */
    NO_ROUTE,
    /** A connection attempt has timed out, or a silent connection was closed. */
    TIMEOUT,
    /** A poll has exceeded the socket timeout. Its reply may still arrive. */
    SLOW_REPLY,
    /** A server with unrelated data answers at the address. */
    FOREIGN_SERVER,
    /** The server has reached {@code maxclients}. */
    MAX_CLIENTS,
    /** The server replies BUSY, and accepts {@code SCRIPT KILL}. */
    BUSY_SCRIPT,
    /** The server replies BUSY, and accepts {@code FUNCTION KILL}. */
    BUSY_FUNCTION,
    /** Any other cause, which only the problem's text describes. */
    OTHER,
    /** The server has no problem. */
    NONE;

    /** Whether the server may be down. One that only refuses a login, for example, may still serve other clients. */
    public boolean mayBeDead() {
        return this == CONNECTION_REFUSED || this == TIMEOUT;
    }

    /** Whether nothing indicates that the expected server is at the address. */
    public boolean isOutOfReach() {
        return mayBeDead() || this == UNKNOWN_HOST || this == NO_ROUTE || this == FOREIGN_SERVER;
    }
}
