package dev.lockstep.drill;

/**
 * The time span of one injected fault. Times are nanoseconds since the drill's first call.
 *
 * @param target the affected server or link
 * @param shard the index of the affected shard, from 0; for moved slots, the shard that they left
 * @param fromNanos when the fault began
 * @param healedNanos when it was healed
 * @param settledNanos when the deployment had recovered: each shard had one primary, and its replicas were in sync
 */
public record FaultWindow(
        FaultKind kind, String target, int shard, long fromNanos, long healedNanos, long settledNanos) {

    /** Such as {@code node-1: killed, restarted after failover}. */
    public String text() {
        // The target of a slow link ends with the delay, as in "node-2 (200 ms)".
        int delay = target.endsWith(" ms)") ? target.lastIndexOf(" (") : -1;
        return delay < 0
                ? target + ": " + kind.what()
                : target.substring(0, delay) + ": " + kind.what() + " by "
                        + target.substring(delay + 2, target.length() - 1);
    }
}
