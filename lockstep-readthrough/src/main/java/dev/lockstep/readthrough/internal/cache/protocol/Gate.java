package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** The database state that a cache reader consults before it trusts Redis, and before it caches a loaded value. */
public interface Gate {

    /**
     * Returns the state that determines which Redis entries are valid. Returns null if the database does not answer, or if the row is
     * invalid: not yet written, or not yet reset after a database crash or failover. Readers must then bypass Redis.
     */
    @Nullable
    GateState currentState();

    /** Returns the subset of these locks that no writer holds; an empty set if the check fails. */
    BitSet findFreeLocks(BitSet lockIds);

    /**
     * Whether all writers delay their commits long enough for a near cache that may serve a deleted key for {@code leaseNanos}. {@code
     * leaseId} identifies the cache.
     */
    boolean allowsNearHits(int leaseId, long leaseNanos);

    /**
     * Publishes which schema's lock table this process's writers use. Returns the nanoseconds until all readers know it; zero or less if no
     * wait is needed.
     */
    default long publishLockLocation() {
        return 0;
    }

    /** Requests more frequent polling for a while, because a Redis reply had another replication ID than the gate. */
    void pollFaster();
}
