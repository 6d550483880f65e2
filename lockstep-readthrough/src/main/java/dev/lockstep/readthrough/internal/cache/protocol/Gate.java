package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** The database state that a cache reader consults before it trusts Redis, and before it caches a loaded value. */
public interface Gate {

    /** Null if the database does not answer, or the row is not yet written or still awaits a reset. Readers must then bypass Redis. */
    @Nullable
    GateState currentState();

    /** Returns the subset of these locks that no writer holds; an empty set if the check fails. */
    BitSet findFreeLocks(BitSet lockIds);

    /** Whether all writers of the cache with this lease ID wait long enough for a near cache with a lease of this length. */
    boolean allowsNearHits(int leaseId, long leaseNanos);

    /** Publishes which schema's lock table this process's writers use. Returns the nanoseconds until all readers know it, if positive. */
    default long publishLockLocation() {
        return 0;
    }

    /** Requests more frequent polling for a while, because a Redis reply had another replication ID than the gate. */
    void pollFaster();
}
