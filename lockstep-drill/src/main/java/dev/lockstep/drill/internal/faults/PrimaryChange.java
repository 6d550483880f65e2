package dev.lockstep.drill.internal.faults;

/**
 * A change of a shard's primary or of its replication ID, as the drill observed it by polling the servers. Times are on the drill's clock.
 *
 * @param earliestNanos the last time at which the change was known not to have happened yet
 * @param latestNanos the first time at which it was known to have happened
 * @param stepDownNanos from when the old primary accepted no more writes under the old replication ID; {@link Long#MAX_VALUE} if unknown
 */
public record PrimaryChange(
        int shard, long earliestNanos, long latestNanos, String oldPrimary, String newPrimary, long stepDownNanos) {

    /** A change whose old primary is not known to have stepped down. */
    public PrimaryChange(int shard, long earliestNanos, long latestNanos, String oldPrimary, String newPrimary) {
        this(shard, earliestNanos, latestNanos, oldPrimary, newPrimary, Long.MAX_VALUE);
    }

    /** Returns a copy that records when the old primary was seen as a replica, or as a primary with a newer replication ID. */
    public PrimaryChange withStepDownAt(long atNanos) {
        return new PrimaryChange(
                shard, earliestNanos, latestNanos, oldPrimary, newPrimary, Math.min(stepDownNanos, atNanos));
    }
}
