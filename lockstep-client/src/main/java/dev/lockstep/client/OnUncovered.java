package dev.lockstep.client;

/**
 * What happens to a call whose slot has no owner in a Redis Cluster.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum OnUncovered {
    /** The call waits for an owner within its timeout, and then fails with a {@link NoPrimaryException}. */
    WAIT,
    /** The call fails at once with a {@link NotSentException}. */
    FAIL
}
