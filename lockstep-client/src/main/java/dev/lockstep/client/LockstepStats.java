package dev.lockstep.client;

import dev.lockstep.client.internal.runtime.Counters;

/** The counters of one {@link Lockstep} since its start. Each is exact, but together they are not an atomic snapshot. */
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
        return counters.fallbacksToPrimary.sum();
    }

    /** Replies of replicas that Lockstep discarded because they were older than promised. */
    public long staleAnswersPrevented() {
        return counters.staleRepliesDiscarded.sum();
    }

    /** Calls that were held because there was no primary to send them to. */
    public long callsHeld() {
        return counters.callsHeld.sum();
    }

    /** Calls that failed because of {@link Lockstep.Builder#maxWaitingThreads}. */
    public long callsRejected() {
        return counters.callsRejected.sum();
    }

    /** Calls that Lockstep sent again, to the same node or to another. */
    public long callsRetried() {
        return counters.callsRetried.sum();
    }

    /** Writes of durable views that enough replicas confirmed in time. */
    public long writesConfirmed() {
        return counters.writesConfirmed.sum();
    }

    /** Acknowledged writes that a failover lost, or may have lost. Lockstep has reported each to the listeners. */
    public long writesLost() {
        return counters.writesLost.sum();
    }

    /** Keys with lost writes that Lockstep deleted because of {@link RepairPolicy#INVALIDATE}. */
    public long keysRepaired() {
        return counters.keysRepaired.sum();
    }

    /**
     * Acknowledged writes evicted from the full journal of unreplicated writes. If a failover loses them, Lockstep cannot name their keys.
     */
    public long writesForgotten() {
        return counters.writesEvictedFromJournal.sum();
    }

    /** Changes of a primary. */
    public long failovers() {
        return counters.failovers.sum();
    }

    /** How often a failover rolled back data that a session had seen. Counts each call of {@link LockstepListener#onRollback}. */
    public long rollbacks() {
        return counters.rollbacks.sum();
    }
}
