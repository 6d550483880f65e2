package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;

/** A snapshot has bytes that no server writes, or ends too early. {@link RdbSplitter} adds the key to the message. */
public final class RdbDamageException extends RuntimeException {

    /** @param what what was seen, with its place */
    RdbDamageException(String what) {
        super(what);
    }

    /** The failure for the user, with its place in the snapshot. */
    OperatorNeededException in(String place) {
        String reason = getMessage() + ", " + place;
        return new OperatorNeededException(
                "The snapshot is cut short or damaged: " + reason + ". Start the copy again; if it ends"
                        + " at the same place, check the source's snapshot with redis-check-rdb.",
                reason,
                this);
    }
}
