package dev.lockstep.format.internal.rdb;

import dev.lockstep.format.internal.failure.OperatorNeededException;

/** Thrown if an RDB snapshot is corrupt or truncated. {@link RdbSplitter} adds the key to the message. */
public final class RdbDamageException extends RuntimeException {

    private final boolean isChecksumMismatch;

    /** @param message what was found, with its position */
    RdbDamageException(String message) {
        this(message, false);
    }

    private RdbDamageException(String message, boolean isChecksumMismatch) {
        super(message);
        this.isChecksumMismatch = isChecksumMismatch;
    }

    static RdbDamageException checksumMismatch() {
        return new RdbDamageException(
                "the checksum at the end of the snapshot does not match, so any value may be wrong", true);
    }

    /** Whether the damage has no known location, because only the checksum revealed it. */
    public boolean isChecksumMismatch() {
        return isChecksumMismatch;
    }

    /** The failure for the user, with its location in the snapshot. */
    OperatorNeededException withLocation(String location) {
        String reason = getMessage() + ". The damage is " + location;
        return new OperatorNeededException(
                "The snapshot is truncated or corrupt: " + reason
                        + ". If a new attempt fails at the same position, check the source's snapshot"
                        + " with redis-check-rdb.",
                reason,
                this);
    }
}
