package dev.lockstep.client;

/** Receives the client's events. Lockstep calls it on internal threads, which it must not block, and logs what it throws. */
public interface LockstepListener {

    /** Another node has become the primary, and calls now go to it. Called after the rollbacks that the failover has caused. */
    default void onFailover(Failover failover) {}

    /**
     * A failover has rolled back data that a session had read or written. Called before any reply of the new primary reaches the session.
     *
     * <p>One failover may cause several calls for a session, each with a replication position that it had seen. The views of the
     * {@link Lockstep} itself keep a position for each of 1,024 key buckets, so they may get about that many calls. {@link #onFailover} is
     * called once.
     */
    default void onRollback(Rollback rollback) {}

    /** A failover or a restart has lost acknowledged writes, or may have. Called before any reply of the new primary. */
    default void onWritesLost(LostWrites lost) {}

    /** A server has a setting under which it may claim data that it lacks. Called soon after the first connection to it. */
    default void onUnsafeSetting(UnsafeSetting setting) {}

    /** A replica is available for reads: it is new, or has come back. */
    default void onReplicaUp(ReplicaEvent replica) {}

    /** A replica is no longer available for reads. */
    default void onReplicaDown(ReplicaEvent replica) {}
}
