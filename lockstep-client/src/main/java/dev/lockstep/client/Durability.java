package dev.lockstep.client;

import dev.lockstep.client.internal.call.DurabilityRequirement;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * How many replicas must hold a write before its call returns, and how long the call waits for them. Immutable.
 *
 * <p>A replica holds a write once it has applied it in memory. If the primary has executed a write and the replicas do not confirm it
 * in time, the call fails with a {@link NotDurableException}, which names the replicas that hold it. Reads are not delayed.
 */
public final class Durability {

    private static final Durability NONE = new Durability(0, null);

    final DurabilityRequirement requirement;

    private Durability(int replicas, @Nullable Duration timeout) {
        this.requirement = new DurabilityRequirement(replicas, timeout);
    }

    /** A write returns once the primary has executed it. A failover may lose it. */
    public static Durability none() {
        return NONE;
    }

    /**
     * A write returns once {@code n} promotable replicas hold it. It survives if only the primary dies and the replica with the
     * highest offset is promoted. Redis Sentinel chooses that replica if all priorities are equal.
     *
     * @param n at least 1
     */
    public static Durability replicas(int n) {
        if (n < 1) {
            throw new IllegalArgumentException("The number of replicas must be at least 1, but was " + n
                    + ". To skip waiting for replicas, use Durability.none()");
        }
        return new Durability(n, null);
    }

    /**
     * A write returns once every promotable replica holds it, so it survives a failover however many nodes die. Lockstep also waits
     * for a replica that is down, until Sentinel or the cluster has forgotten it ({@code SENTINEL RESET}, {@code CLUSTER FORGET}) or
     * must not promote it (priority 0, {@code nofailover}). Without any replica, no write is confirmed.
     */
    public static Durability allReplicas() {
        return new Durability(DurabilityRequirement.ALL, null);
    }

    /**
     * The same durability with a limit on the wait for replicas, counted from the primary's reply. The call's timeout always applies
     * as well, and is the only limit by default.
     */
    public Durability within(Duration time) {
        if (!time.isPositive()) {
            throw new IllegalArgumentException(
                    "The durability timeout must be positive, but was " + time.toMillis() + " ms");
        }
        return new Durability(requirement.replicas(), time);
    }

    @Override
    public String toString() {
        return requirement.toString();
    }
}
