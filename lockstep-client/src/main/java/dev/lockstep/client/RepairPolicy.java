package dev.lockstep.client;

/**
 * What Lockstep does about an acknowledged write that was lost in a failover.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum RepairPolicy {

    /** Report the write to the {@link LockstepListener}, in {@link LockstepStats} and in the log. */
    REPORT,

    /**
     * Report the write, and delete its keys on the new primary before that answers any read of this Lockstep. Use this for keys that
     * you can load again from elsewhere, so that the next reader finds nothing rather than an old value.
     *
     * <p>The deletion also removes other writes to these keys, including confirmed writes and those of other clients.
     */
    INVALIDATE,

    /** Do and report nothing. For keys that do not matter after a failover, as in a cache that recognises its stale values. */
    IGNORE
}
