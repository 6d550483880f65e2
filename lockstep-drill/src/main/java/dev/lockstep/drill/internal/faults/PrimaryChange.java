package dev.lockstep.drill.internal.faults;

/**
 * A shard continued on another primary or in another history, as the drill itself saw it by asking the servers.
 *
 * @param before the last time at which the new primary was known not to be primary of this history yet
 * @param after the first time at which it was known to be that primary
 * @param over from when the old primary took no more writes for the old history
 */
public record PrimaryChange(int shard, long before, long after, String from, String to, long over) {

    /** A change whose old primary is not known to have stepped down. */
    public PrimaryChange(int shard, long before, long after, String from, String to) {
        this(shard, before, after, from, to, Long.MAX_VALUE);
    }

    /** The same, once the old primary was seen as a replica, or as the primary of a newer history. */
    public PrimaryChange overAt(long at) {
        return new PrimaryChange(shard, before, after, from, to, Math.min(over, at));
    }
}
