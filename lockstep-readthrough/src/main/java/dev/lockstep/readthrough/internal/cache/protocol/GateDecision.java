package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Pure functions that compute the next state of the gate from the Redis shards that this process observes. Any process that notices a
 * difference writes the result to the database by compare-and-set.
 *
 * <p>Every change assigns a new epoch ID, so no decision can expose a stale value. But each change also empties the cache for its slots. So
 * a shard's new replication ID replaces the recorded one only
 *
 * <ul>
 *   <li>if its parent is the recorded one: a replica was promoted;
 *   <li>or if the range has been unchanged for {@link #SETTLE_NANOS}: slots have moved, or all nodes have restarted. Before that, another
 *       process has just changed or closed the range, and this one may still be connected to a deposed primary.
 * </ul>
 */
public final class GateDecision {

    /** Longer than a process trusts its snapshot of the gate, so that slots stay closed while writers wait for snapshots to expire. */
    public static final long SETTLE_NANOS = Duration.ofSeconds(2).toNanos();

    /** More would not fit into MySQL's row of 65,535 characters. Beyond this, all slots get one epoch ID, which merges neighbours. */
    static final int MAX_SLOT_RANGES = 1000;

    private GateDecision() {}

    /**
     * A slot range and its primary, as this process sees them.
     *
     * @param parentReplicationId the primary's replication ID before its promotion; null if none
     */
    public record ObservedShard(
            SlotRange slots, String replicationId, @Nullable String parentReplicationId) {}

    /**
     * Returns the desired state, which equals the current one if no change is needed.
     *
     * @param newEpochId never used before. Several ranges may share it
     */
    public static GateState nextState(
            GateSnapshot snapshot, Collection<ObservedShard> shards, long nowNanos, String newEpochId) {
        GateState gate = snapshot.state();
        for (ObservedShard shard : shards) {
            gate = gate.mapSlots(
                    shard.slots(),
                    old -> !old.hasReplicationId(shard.replicationId()) && canReplace(old, shard, snapshot, nowNanos)
                            ? new SlotEpoch(old.firstSlot(), newEpochId, shard.replicationId())
                            : old);
        }
        return gate.epochs().size() > MAX_SLOT_RANGES ? gate.withNewEpoch(newEpochId) : gate;
    }

    private static boolean canReplace(SlotEpoch old, ObservedShard shard, GateSnapshot snapshot, long nowNanos) {
        return old.hasReplicationId(shard.parentReplicationId())
                || nowNanos - snapshot.knownSinceNanos(old) >= SETTLE_NANOS;
    }

    /** Closes all slots of the primaries that own these slots, for a writer that cannot reach them. Closed slots stay unchanged. */
    public static GateState closeSlots(GateState gate, Collection<Integer> slots, String newEpochId) {
        List<String> unreachableReplicationIds =
                slots.stream().map(slot -> gate.epochAt(slot).replicationId()).toList();
        return gate.mapSlots(
                SlotRange.ALL,
                old -> old.isClosed() || !unreachableReplicationIds.contains(old.replicationId())
                        ? old
                        : new SlotEpoch(old.firstSlot(), newEpochId, SlotEpoch.CLOSED));
    }
}
