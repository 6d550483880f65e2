package dev.lockstep.readthrough.internal.protocol;

import java.util.BitSet;
import org.jspecify.annotations.Nullable;

/** What a reader checks before it trusts Redis, and before it caches what it loads. */
public interface Gate {

    /** Which entries in Redis are valid now; null if the database does not answer. */
    @Nullable
    GateState now();

    /** Which of these locks no writer holds. In doubt none. */
    BitSet free(BitSet locks);

    /** Whether all writers wait long enough for a near cache with a lease of this length. */
    boolean allowsNear(int cache, long nanos);

    /** Publishes where this process's writers take their locks. Returns the nanoseconds until all readers know it. */
    default long announce() {
        return 0;
    }

    /** Reports that a reader or writer found another history than the gate names. */
    void notice();
}
