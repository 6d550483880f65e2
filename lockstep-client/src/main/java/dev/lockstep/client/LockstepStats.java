package dev.lockstep.client;

import dev.lockstep.client.internal.runtime.Counters;

/** Counters of one {@link Lockstep}, from its start. Each is exact; together they are not one moment. */
public final class LockstepStats {

    private final Counters counters;

    LockstepStats(Counters counters) {
        this.counters = counters;
    }

    /** Reads that a replica answered. */
    public long replicaReads() {
        return counters.replicaReads.sum();
    }

    /** Reads of views other than {@code primary()} that the primary answered. */
    public long primaryReads() {
        return counters.primaryReads.sum();
    }

    /** Those of {@link #primaryReads()} that preferred a replica and found none able to answer. */
    public long fallbacks() {
        return counters.fallbacks.sum();
    }

    /** Answers of replicas that were thrown away because they were older than promised. */
    public long staleAnswersPrevented() {
        return counters.staleAnswers.sum();
    }

    /** Calls that were held because there was no primary to send them to. */
    public long callsHeld() {
        return counters.held.sum();
    }

    /** Calls that were sent again, or elsewhere. */
    public long callsRetried() {
        return counters.retried.sum();
    }

    /** Writes of durable views that enough replicas held in time. */
    public long writesConfirmed() {
        return counters.confirmed.sum();
    }

    /** Acknowledged writes that a failover took back, or perhaps took back, each told to the listener. */
    public long writesLost() {
        return counters.lost.sum();
    }

    /** Keys with lost writes that were removed, as {@link RepairPolicy#INVALIDATE} asks for. */
    public long keysRepaired() {
        return counters.repaired.sum();
    }

    /** Acknowledged writes that the journal had no room for: if a failover takes them back, nobody can tell. */
    public long writesForgotten() {
        return counters.forgotten.sum();
    }

    /** Changes of a primary. */
    public long failovers() {
        return counters.failovers.sum();
    }

    /** Things seen that a failover took back, each told to the listener. */
    public long rollbacks() {
        return counters.rollbacks.sum();
    }
}
