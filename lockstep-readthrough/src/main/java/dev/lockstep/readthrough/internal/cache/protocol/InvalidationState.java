package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The immutable state machine that invalidates cache entries before a transaction commits. {@link #nextStep} says what to do, and
 * {@code Invalidator} does the I/O. Nothing remains to do after a commit, a rollback or a crash at any point: the database releases the
 * locks.
 *
 * <p>A reader caches a value only if it first set a claim at the key, and then found the key's lock free. It trusts only entries that match
 * their slot's replication ID and epoch ID in the gate. So with the lock held, a slot is done as soon as
 *
 * <ul>
 *   <li>its entries were deleted under the gate's replication ID. A later fill needs a later claim, whose reader finds the lock held;
 *   <li>or the slot is closed in the gate, so that readers bypass Redis;
 *   <li>or its epoch ID has changed since the lock was taken. A value of the new epoch needs a later claim too.
 * </ul>
 *
 * <p>A Redis failover may undo a deletion, but only under a new replication ID. The gate records that with a new epoch ID, which
 * invalidates the restored entry.
 *
 * @param pendingSlots the Redis slots that are not done
 * @param gateAtLock the first state read after the locks were taken; null until then
 * @param epochsKnownSinceNanos since when this process has known all epochs that it relies on; null if it relies on none yet
 */
public record InvalidationState(
        Step nextStep,
        Set<Integer> pendingSlots,
        @Nullable GateState gateAtLock,
        @Nullable Long epochsKnownSinceNanos) {

    public enum Step {
        /** Take the shared locks of the keys, or of the cache, on the connection of the transaction. */
        LOCK,
        /**
         * Delete the entries of the pending slots, and get each primary's replication ID with the reply. Read the gate, at any time after
         * the locks were taken. Pause briefly before repeating this step.
         */
        DELETE,
        /** Redis is unreachable. Close the pending slots in the gate, by compare-and-set. */
        CLOSE_SLOTS,
        /** Wait until the epochs have been known for {@link GateSnapshot#VALIDITY_NANOS}: then no process trusts older ones. */
        WAIT,
        COMMIT
    }

    public InvalidationState {
        pendingSlots = Set.copyOf(pendingSlots);
    }

    /** Begins with the slots of the Redis keys to delete. */
    public static InvalidationState start(Set<Integer> pendingSlots) {
        return new InvalidationState(Step.LOCK, pendingSlots, null, null);
    }

    /** Completes {@link Step#LOCK} or {@link Step#WAIT}, which have no result. */
    public InvalidationState advance() {
        return nextStep == Step.LOCK
                ? new InvalidationState(Step.DELETE, pendingSlots, null, null)
                : new InvalidationState(Step.COMMIT, Set.of(), null, null);
    }

    /**
     * Takes the result of {@link Step#DELETE}.
     *
     * @param replicationIdBySlot under which each deletion ran; missing or empty for slots that did not reply or are migrating
     * @param snapshot the gate, queried after the locks were taken
     * @param mayRetry whether to retry the remaining slots, instead of closing them
     */
    public InvalidationState afterDelete(
            Map<Integer, String> replicationIdBySlot, GateSnapshot snapshot, boolean mayRetry) {
        GateState gate = snapshot.state();
        GateState firstGate = gateAtLock == null ? gate : gateAtLock;
        Set<Integer> remaining = new TreeSet<>();
        Long latestNanos = epochsKnownSinceNanos;
        for (int slot : pendingSlots) {
            GateState.SlotEpoch epoch = gate.epochAt(slot);
            if (epoch.isClosed()
                    || epoch.hasReplicationId(replicationIdBySlot.getOrDefault(slot, ""))
                    || !epoch.epochId().equals(firstGate.epochAt(slot).epochId())) {
                // The slot is done, by one of the header's three cases. The final wait counts from the newest epoch.
                long knownSinceNanos = snapshot.knownSinceNanos(epoch);
                if (latestNanos == null || knownSinceNanos - latestNanos > 0) {
                    latestNanos = knownSinceNanos;
                }
            } else {
                remaining.add(slot);
            }
        }
        return remaining.isEmpty()
                ? new InvalidationState(Step.WAIT, Set.of(), null, latestNanos)
                : new InvalidationState(mayRetry ? Step.DELETE : Step.CLOSE_SLOTS, remaining, firstGate, latestNanos);
    }

    /** Takes the gate as it is after {@link Step#CLOSE_SLOTS}, whichever process changed it. */
    public InvalidationState afterCloseSlots(GateSnapshot snapshot) {
        return afterDelete(Map.of(), snapshot, /* mayRetry= */ true);
    }
}
