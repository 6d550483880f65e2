package dev.lockstep.client.internal.call;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.history.SessionFloors;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The immutable settings of a {@code View}, which apply to each of its calls.
 *
 * @param waitForReplica whether a read waits for a replica to catch up, instead of going to the primary
 * @param timeoutSource the timeout of a new call in nanoseconds, including any wait for a failover
 * @param repair what to do about writes that a failover has lost
 * @param onRollback what to do when a failover has lost data that the session had seen
 * @param floors the lowest replication positions that the session may read from
 */
public record CallPolicy(
        Freshness freshness,
        boolean waitForReplica,
        LongSupplier timeoutSource,
        DurabilityRequirement durability,
        RepairPolicy repair,
        OnRollback onRollback,
        SessionFloors floors) {

    public CallPolicy withFreshness(Freshness value) {
        return new CallPolicy(value, waitForReplica, timeoutSource, durability, repair, onRollback, floors);
    }

    public CallPolicy withTimeout(Duration timeout) {
        if (timeout.isNegative() || timeout.isZero()) {
            throw new IllegalArgumentException(
                    "The call timeout must be positive, but was " + timeout.toMillis() + " ms");
        }
        long nanos = timeout.toNanos();
        return new CallPolicy(freshness, waitForReplica, () -> nanos, durability, repair, onRollback, floors);
    }

    public CallPolicy withOnRollback(OnRollback value) {
        return new CallPolicy(freshness, waitForReplica, timeoutSource, durability, repair, value, floors);
    }

    public CallPolicy withDurability(DurabilityRequirement value) {
        return new CallPolicy(freshness, waitForReplica, timeoutSource, value, repair, onRollback, floors);
    }

    public CallPolicy withRepair(RepairPolicy value) {
        return new CallPolicy(freshness, waitForReplica, timeoutSource, durability, value, onRollback, floors);
    }

    /** The policy of a view that reads from any node that is fresh enough for its session. */
    public CallPolicy withSessionReads() {
        return new CallPolicy(Freshness.SESSION, false, timeoutSource, durability, repair, onRollback, floors);
    }

    /** As {@link #withSessionReads}, but a read waits for a replica to catch up instead of going to the primary. */
    public CallPolicy withReplicaReads() {
        return new CallPolicy(Freshness.SESSION, true, timeoutSource, durability, repair, onRollback, floors);
    }

    public CallPolicy withFloors(SessionFloors session) {
        return new CallPolicy(freshness, waitForReplica, timeoutSource, durability, repair, onRollback, session);
    }

    public boolean readsReplicas() {
        return freshness.level() != Freshness.Level.PRIMARY;
    }

    public long timeoutNanos() {
        return timeoutSource.getAsLong();
    }
}
