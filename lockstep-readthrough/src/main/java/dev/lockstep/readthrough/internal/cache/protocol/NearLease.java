package dev.lockstep.readthrough.internal.cache.protocol;

import java.time.Duration;

/**
 * The lease of one cache's near caches. A writer waits this long between its deletion in Redis and its commit.
 *
 * <p>Processes may have different settings, so the lease is stored in the gate. A process may see a change up to one <em>validity
 * period</em> ({@link GateSnapshot#VALIDITY_NANOS}) late. So after a process first sees a new revision:
 *
 * <ul>
 *   <li>Its near cache serves nothing for one validity period plus the lease. By then, the deletions of writers that did not know the
 *       revision have reached the near cache.
 *   <li>For one validity period its writers wait for {@link #MAX_DURATION}, since another process may still use the previous lease.
 * </ul>
 *
 * @param leaseId a hash of the cache's name; caches that collide share a lease
 * @param revision a random ID that is new with each change
 * @param millis the length of the lease; 0 if no process has a near cache any more, or if a writer has suspended them
 */
public record NearLease(int leaseId, String revision, int millis) {

    public static final Duration MAX_DURATION = Duration.ofMillis(50);

    /** How long a process leaves a {@linkplain #suspension suspension} in place before it restores its lease. */
    public static final Duration SUSPENSION_DURATION = Duration.ofSeconds(30);

    private static final String SUSPENSION_REVISION_PREFIX = "suspended";

    /** A lease of 0 that stops near hits, so that writers need not wait. */
    public static NearLease suspension(int leaseId, String uniqueId) {
        return new NearLease(leaseId, SUSPENSION_REVISION_PREFIX + uniqueId, 0);
    }

    boolean isSuspension() {
        return revision.startsWith(SUSPENSION_REVISION_PREFIX);
    }
}
