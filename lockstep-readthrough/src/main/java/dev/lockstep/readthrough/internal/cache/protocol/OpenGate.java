package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.Agreement;
import java.util.BitSet;
import java.util.List;

/**
 * The no-op {@link Gate} of {@link Agreement#SOON_EQUAL} caches. A real gate queries the database to reject Redis entries from before a
 * failover, and to detect concurrent writers by their locks. This one trusts every Redis primary and reports all locks as free, so it needs
 * nothing in the database.
 */
public enum OpenGate implements Gate {
    INSTANCE;

    /** Used in place of the real replication ID, both here and in Redis replies, so that they always match. */
    public static final String ANY_REPLICATION_ID = "any";

    /** All slots have a constant epoch ID, so entries stay valid across failovers. */
    private static final GateState STATE =
            new GateState(List.of(new GateState.SlotEpoch(0, "soon", ANY_REPLICATION_ID)));

    @Override
    public GateState currentState() {
        return STATE;
    }

    @Override
    public BitSet findFreeLocks(BitSet lockIds) {
        return lockIds;
    }

    @Override
    public boolean allowsNearHits(int leaseId, long leaseNanos) {
        return true;
    }

    @Override
    public void pollFaster() {}
}
