package dev.lockstep.sync.internal.rdb;

import dev.lockstep.sync.internal.failure.OperatorNeededException;

/** Thrown if an RDB snapshot is corrupt or truncated. {@link RdbSplitter} adds the key to the message. */
public final class RdbDamageException extends RuntimeException {

    /** @param message what was found, with its position */
    RdbDamageException(String message) {
        super(message);
    }

    /** The failure for the user, with its location in the snapshot. */
    OperatorNeededException withLocation(String location) {
        String reason = getMessage() + ", " + location;
        return new OperatorNeededException(
                "The snapshot is truncated or corrupt: " + reason
                        + ". Restart the sync; if it fails at the same position, check the source's snapshot"
                        + " with redis-check-rdb.",
                reason,
                this);
    }
}
