package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.Agreement;
import java.util.BitSet;
import java.util.List;

/**
 * The no-op {@link Gate} of {@link Agreement#SOON_EQUAL} (eventually consistent) caches. A real gate queries the database to reject Redis
 * entries from before a failover, and to detect concurrent writers by their locks. This one trusts every Redis primary and reports all
 * locks as free, so it needs nothing in the database.
 */
public enum OpenGate implements Gate {
    INSTANCE;

    /** Used in place of the real replication ID, both here and in Redis replies, so that they always match. */
    public static final String ANY_REPLICATION_ID = "any";

    /**
     * All slots have the constant epoch ID "soon", so entries stay valid across failovers. NO_LEGACY_PROCESSES allows caching keys that
     * Lockstep's first release names differently; {@code LegacyKeyGuard} detects that release's deletions instead.
     */
    private static final GateState STATE = new GateState(
            List.of(new GateState.SlotEpoch(0, "soon", ANY_REPLICATION_ID)), List.of(NearLease.NO_LEGACY_PROCESSES));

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
