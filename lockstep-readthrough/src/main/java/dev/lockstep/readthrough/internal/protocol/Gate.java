package dev.lockstep.readthrough.internal.protocol;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/**
 * The database state that a cache reader consults before it trusts Redis, and before it caches a loaded value.
 *
 * <p>The gate itself is a row that records the replication IDs of the Redis primaries, so that entries from before a failover can be
 * rejected. In addition, writers hold database locks on the keys that they are changing.
 */
public interface Gate {

    /** Which entries in Redis are valid now; null if the database does not answer. */
    @Nullable
    GateState currentState();

    /** Returns those of the locks that no writer holds; none if the check fails. */
    BitSet freeLocks(BitSet lockIds);

    /** Whether all writers delay their commits long enough for a near cache that may serve a deleted key for {@code leaseNanos}. */
    boolean allowsNearHits(int leaseId, long leaseNanos);

    /** Publishes where this process's writers take their locks. Returns the nanoseconds until all readers know it. */
    default long publishLockLocation() {
        return 0;
    }

    /** Requests more frequent polling for a while, because a Redis reply had another replication ID than the gate. */
    void pollFaster();
}
