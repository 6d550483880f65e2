package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.Agreement;
import java.util.BitSet;
import java.util.List;

/**
 * The no-op {@link Gate} of {@link Agreement#SOON_EQUAL} caches: it trusts every Redis primary, even after a failover, and reports all
 * writer locks as free. So it needs nothing in the database.
 */
public enum OpenGate implements Gate {
    INSTANCE;

    /** Used in place of the real replication ID, both here and in Redis replies, so that they always match. */
    public static final String ANY_REPLICATION_ID = "any";

    /**
     * One constant epoch for all slots. The flag allows all keys to be cached, since {@link LegacyKeyGuard} handles writers of Lockstep's
     * first release.
     */
    private static final GateState STATE = new GateState(
            List.of(new GateState.SlotEpoch(0, "soon", ANY_REPLICATION_ID)), List.of(NearLease.NO_LEGACY_PROCESSES));

    @Override
    public GateState currentState() {
        return STATE;
    }

    @Override
    public BitSet freeLocks(BitSet lockIds) {
        return lockIds;
    }

    @Override
    public boolean allowsNearHits(int leaseId, long leaseNanos) {
        return true;
    }

    @Override
    public void pollFaster() {}
}
