package dev.lockstep.client;

import dev.lockstep.client.internal.runtime.Counters;

/** The counters of one {@link Lockstep} since its start. Each is exact, but together they are no atomic snapshot. */
public final class LockstepStats {

    private final Counters counters;

    LockstepStats(Counters counters) {
        this.counters = counters;
    }

    /** Reads that a replica answered. */
    public long replicaReads() {
        return counters.replicaReads.sum();
    }

    /** Reads that the primary answered for views other than {@code primary()}. */
    public long primaryReads() {
        return counters.primaryReads.sum();
    }

    /** Those {@link #primaryReads()} that preferred a replica, but found none that could answer. */
    public long fallbacks() {
        return counters.fallbacks.sum();
    }

    /** Replies of replicas that Lockstep discarded because they were older than promised. */
    public long staleAnswersPrevented() {
        return counters.staleAnswers.sum();
    }

    /** Calls that were held because there was no primary to send them to. */
    public long callsHeld() {
        return counters.held.sum();
    }

    /** Calls that failed because of {@link Lockstep.Builder#maxWaitingThreads}. */
    public long callsRejected() {
        return counters.rejected.sum();
    }

    /** Calls that Lockstep sent again, to the same node or to another. */
    public long callsRetried() {
        return counters.retried.sum();
    }

    /** Writes of durable views that enough replicas confirmed in time. */
    public long writesConfirmed() {
        return counters.confirmed.sum();
    }

    /** Acknowledged writes that a failover took back, or may have. Lockstep has reported each to the listeners. */
    public long writesLost() {
        return counters.lost.sum();
    }

    /** Keys with lost writes that Lockstep deleted because of {@link RepairPolicy#INVALIDATE}. */
    public long keysRepaired() {
        return counters.repaired.sum();
    }

    /** Acknowledged writes that the journal had no room for. If a failover takes them back, Lockstep cannot name their keys. */
    public long writesForgotten() {
        return counters.forgotten.sum();
    }

    /** Changes of a primary. */
    public long failovers() {
        return counters.failovers.sum();
    }

    /** How often a failover took back something that a session had seen. See {@link LockstepListener#onRollback}: each call counts. */
    public long rollbacks() {
        return counters.rollbacks.sum();
    }
}
