package dev.lockstep.readthrough.internal.cache.protocol;

import java.util.BitSet;
import java.util.List;

/** The {@link Gate} of soon-equal caches. It trusts every Redis primary and reports all locks as free, so it needs no database. */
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
