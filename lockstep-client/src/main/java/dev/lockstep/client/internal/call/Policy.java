package dev.lockstep.client.internal.call;

import dev.lockstep.client.OnRollback;
import dev.lockstep.client.RepairPolicy;
import dev.lockstep.client.internal.history.Floors;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The settings of a view, which apply to each of its calls.
 *
 * @param waitForReplica whether a read waits for a replica to catch up, instead of going to the primary
 * @param timeoutSource how many nanoseconds a new call may take, including the wait for a failover
 * @param repair what the client does about writes that a failover took back
 * @param onRollback what happens when a failover took back what the session had seen
 * @param floors what the session has seen
 */
public record Policy(
        Freshness freshness,
        boolean waitForReplica,
        LongSupplier timeoutSource,
        Confirmation confirmation,
        RepairPolicy repair,
        OnRollback onRollback,
        Floors floors) {

    public Policy reading(Freshness chosen) {
        return new Policy(chosen, waitForReplica, timeoutSource, confirmation, repair, onRollback, floors);
    }

    public Policy within(Duration timeout) {
        if (timeout.isNegative() || timeout.isZero()) {
            throw new IllegalArgumentException("The timeout of a call is " + timeout + "; expected more than zero");
        }
        long nanos = timeout.toNanos();
        return new Policy(freshness, waitForReplica, () -> nanos, confirmation, repair, onRollback, floors);
    }

    public Policy onRollback(OnRollback chosen) {
        return new Policy(freshness, waitForReplica, timeoutSource, confirmation, repair, chosen, floors);
    }

    public Policy writing(Confirmation chosen) {
        return new Policy(freshness, waitForReplica, timeoutSource, chosen, repair, onRollback, floors);
    }

    public Policy repairing(RepairPolicy chosen) {
        return new Policy(freshness, waitForReplica, timeoutSource, confirmation, chosen, onRollback, floors);
    }

    /** The policy of a view that reads from any node that is fresh enough for its session. */
    public Policy readingReplicas(boolean wait) {
        return new Policy(Freshness.SESSION, wait, timeoutSource, confirmation, repair, onRollback, floors);
    }

    public Policy ofSession(Floors session) {
        return new Policy(freshness, waitForReplica, timeoutSource, confirmation, repair, onRollback, session);
    }

    public boolean readsReplicas() {
        return freshness.level() != Freshness.Level.PRIMARY;
    }

    public long timeoutNanos() {
        return timeoutSource.getAsLong();
    }
}
