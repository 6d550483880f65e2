package dev.lockstep.drill.internal.client;

/** The operation of one call in the client drill's workload. */
enum Op {
    /** SET of a register to the next value of its single writer. */
    WRITE,
    /** GET of a register from the primary. */
    READ_PRIMARY,
    /** GET of a register from any node that is fresh enough for the session. */
    READ_SESSION,
    /** GET of a register, preferably from a replica that is fresh enough for the session. */
    READ_REPLICA,
    /** GET of a register that may be older than the newest value, but by no more than the caller's bound. */
    READ_BOUNDED,
    /** A read of a register through a near cache, with session consistency. */
    READ_NEAR,
    /** A read of a register through a near cache, with the staleness bound of READ_BOUNDED. */
    READ_NEAR_BOUNDED,
    /** INCR of a counter that has one caller. */
    INCREMENT,
    /** RPUSH of an element that is pushed once, to a list that has one caller. */
    APPEND,
    /** Like APPEND, on a separate list, but returns only once all replicas of the shard hold the element. */
    APPEND_DURABLE,
    /** Like APPEND, on a separate list, but returns only once one replica holds the element. */
    APPEND_TO_ONE;

    boolean isAppend() {
        return this == APPEND || this == APPEND_DURABLE || this == APPEND_TO_ONE;
    }

    /** Whether all clients do the same work for it. Plain Lettuce neither waits for replicas nor has a near cache. */
    boolean isComparable() {
        return this != APPEND_DURABLE && this != APPEND_TO_ONE && this != READ_NEAR && this != READ_NEAR_BOUNDED;
    }

    boolean isRead() {
        return this == READ_PRIMARY || this == READ_REPLICA || this == READ_SESSION || this == READ_NEAR || isBounded();
    }

    /** Whether the read may be older than the newest value, by the caller's bound. */
    boolean isBounded() {
        return this == READ_BOUNDED || this == READ_NEAR_BOUNDED;
    }

    /** Whether a session promises this read not to fall behind what the session has seen. */
    boolean isSessionRead() {
        return isRead() && !isBounded();
    }
}
