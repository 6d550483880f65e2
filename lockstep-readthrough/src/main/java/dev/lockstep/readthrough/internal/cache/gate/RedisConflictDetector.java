package dev.lockstep.readthrough.internal.cache.gate;

import dev.lockstep.readthrough.internal.cache.protocol.GateDecision.ObservedShard;
import dev.lockstep.readthrough.internal.cache.protocol.GateState;
import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Detects that two Redis deployments cache one database, so that neither sees the deletions of the other's writers.
 *
 * <p>Each process records its Redis's replication IDs in the gate with a new epoch ID for each change. The symptom is that this process
 * must write the same replication ID repeatedly, because another keeps overwriting it.
 */
final class RedisConflictDetector {

    /** More than one, since after a failover another process may briefly restore the old replication ID. */
    private static final int CONFLICT_THRESHOLD = 3;

    private record Assignment(int slot, String replicationId) {}

    /** The epochs that each assignment was to replace. A retried update finds the same epoch ID, and so counts once. */
    private final Map<Assignment, Set<String>> replacedEpochIds = new HashMap<>();

    /**
     * Records a gate update that this process attempts. Returns true, only once, when it has assigned the same replication ID to the same
     * slots {@link #CONFLICT_THRESHOLD} times.
     */
    boolean recordAndDetectConflict(GateState before, GateState after, Collection<ObservedShard> shards) {
        boolean conflict = false;
        for (SlotEpoch updated : after.epochs()) {
            SlotEpoch old = before.epochAt(updated.firstSlot());
            boolean isOfOtherRedis = !old.isClosed()
                    && shards.stream().noneMatch(shard -> shard.replicationId().equals(old.replicationId()));
            if (isOfOtherRedis
                    && !updated.isClosed()
                    && !updated.replicationId().equals(old.replicationId())) {
                Set<String> epochIds = replacedEpochIds.computeIfAbsent(
                        new Assignment(updated.firstSlot(), updated.replicationId()), first -> new HashSet<>());
                conflict |= epochIds.size() < CONFLICT_THRESHOLD
                        && epochIds.add(old.epochId())
                        && epochIds.size() == CONFLICT_THRESHOLD;
            }
        }
        return conflict;
    }
}
