package dev.lockstep.readthrough.internal.protocol;

import java.time.Duration;

/**
 * How long the near (in-process) caches of one cache may still serve a key after its deletion in Redis. A writer waits this long between
 * the deletion and its commit.
 *
 * <p>Processes may have different settings, so the lease is stored in the gate, a database row that all of them poll. Their copies may be
 * {@link GateSnapshot#VALIDITY_NANOS} old, so after each change:
 *
 * <ul>
 *   <li>A near cache serves nothing until its process has known the revision for that time plus the lease. Any writer that was unaware of
 *       it then deleted its key a whole lease ago, and the invalidation has arrived.
 *   <li>A writer that has known the revision for less than that time waits for {@link #MAX_DURATION}, since another process may still use
 *       the previous lease.
 * </ul>
 *
 * @param leaseId a hash of the cache's name; caches that collide share a lease
 * @param revision a random ID that is new with each change
 * @param millis 0 if no process has a near cache any more
 */
public record NearLease(int leaseId, String revision, int millis) {

    public static final Duration MAX_DURATION = Duration.ofMillis(50);

    public static final String PREFIX = "near";

    /**
     * A flag stored as a lease: while it is present, no process of Lockstep's first release uses the gate, so keys that such a process
     * names differently may be cached. Such a process removes all leases when it starts on these tables.
     */
    public static final NearLease NO_LEGACY_PROCESSES = new NearLease(9998, "2", 0);

    /** The form in the gate's row: {@code near17:REVISION:50}. */
    public String serialize() {
        return PREFIX + leaseId + ":" + revision + ":" + millis;
    }
}
