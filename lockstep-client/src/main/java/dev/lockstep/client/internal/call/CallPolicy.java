package dev.lockstep.client.internal.call;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.runtime.CallTimeout;
import java.time.Duration;

/**
 * The immutable settings of a {@code View}, which apply to each of its calls.
 *
 * @param waitForReplica whether a read waits for a replica to catch up, instead of going to the primary
 * @param timeout the timeout of a new call, including any wait for a failover
 * @param repair what to do about writes that a failover has lost
 * @param onRollback what to do when a failover has lost data that the session had seen
 * @param floors the lowest replication positions that the session may read from
 */
public record CallPolicy(
        Freshness freshness,
        boolean waitForReplica,
        CallTimeout timeout,
        DurabilityRequirement durability,
        RepairPolicy repair,
        OnRollback onRollback,
        SessionFloors floors) {

    public CallPolicy withFreshness(Freshness value) {
        return new CallPolicy(value, waitForReplica, timeout, durability, repair, onRollback, floors);
    }

    public CallPolicy withTimeout(Duration value) {
        if (!value.isPositive()) {
            throw new IllegalArgumentException(
                    "The call timeout must be positive, but was " + value.toMillis() + " ms");
        }
        long nanos = value.toNanos();
        return withTimeout(() -> nanos);
    }

    public CallPolicy withTimeout(CallTimeout value) {
        return new CallPolicy(freshness, waitForReplica, value, durability, repair, onRollback, floors);
    }

    public CallPolicy withOnRollback(OnRollback value) {
        return new CallPolicy(freshness, waitForReplica, timeout, durability, repair, value, floors);
    }

    public CallPolicy withDurability(DurabilityRequirement value) {
        return new CallPolicy(freshness, waitForReplica, timeout, value, repair, onRollback, floors);
    }

    public CallPolicy withRepair(RepairPolicy value) {
        return new CallPolicy(freshness, waitForReplica, timeout, durability, value, onRollback, floors);
    }

    /** The policy of a view that reads from any node that is fresh enough for its session. */
    public CallPolicy withSessionReads() {
        return new CallPolicy(Freshness.SESSION, false, timeout, durability, repair, onRollback, floors);
    }

    /** As {@link #withSessionReads}, but a read waits for a replica to catch up instead of going to the primary. */
    public CallPolicy withReplicaReads() {
        return new CallPolicy(Freshness.SESSION, true, timeout, durability, repair, onRollback, floors);
    }

    public CallPolicy withFloors(SessionFloors session) {
        return new CallPolicy(freshness, waitForReplica, timeout, durability, repair, onRollback, session);
    }

    public boolean readsReplicas() {
        return freshness.level() != Freshness.Level.PRIMARY;
    }

    public long timeoutNanos() {
        return timeout.nanos();
    }
}
