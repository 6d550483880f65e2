package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.Agreement;
import java.util.BitSet;
import java.util.List;

/**
 * The gate of a cache that is {@link Agreement#SOON_EQUAL}: always open, whatever the history, and with no locks. So it needs
 * nothing in the database.
 */
public enum OpenGate implements Gate {
    INSTANCE;

    /** Stands for every history. */
    public static final String ANY_HISTORY = "any";

    /** Allows renamed keys, since {@code Tripwires} guard them. */
    private static final GateState STATE =
            new GateState(List.of(new GateState.Statement(0, "soon", ANY_HISTORY)), List.of(Lease.NO_FIRST_RELEASE));

    @Override
    public GateState now() {
        return STATE;
    }

    @Override
    public BitSet free(BitSet locks) {
        return locks;
    }

    @Override
    public boolean allowsNear(int cache, long nanos) {
        return true;
    }

    @Override
    public void notice() {}
}
