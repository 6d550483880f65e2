package dev.lockstep.drill;

/**
 * One fault as it happened. Times are nanoseconds since the first call.
 *
 * @param target the server or link that the fault struck
 * @param shard the number of the struck shard, from 0; for moved slots, the shard that they left
 * @param fromNanos when it began
 * @param healedNanos when it was healed
 * @param settledNanos when the deployment had recovered: each shard had one primary, and its replicas were in sync
 */
public record FaultWindow(
        FaultKind kind, String target, int shard, long fromNanos, long healedNanos, long settledNanos) {

    /** Such as {@code node-1 killed, back after the failover}. */
    public String text() {
        return target + " " + kind.what();
    }
}
