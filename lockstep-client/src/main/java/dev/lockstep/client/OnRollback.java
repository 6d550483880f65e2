package dev.lockstep.client;

/**
 * What a {@link View} does when a failover has lost writes that its session had seen, so that no node can serve a consistent read.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum OnRollback {
    /** Notify the {@link LockstepListener} before the next reply, and continue with the new primary's data. */
    REPORT,
    /** Notify the listener, and fail the session's next read once with a {@link StaleReadException}. */
    FAIL
}
