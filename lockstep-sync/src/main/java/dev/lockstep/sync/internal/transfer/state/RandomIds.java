package dev.lockstep.sync.internal.transfer.state;

import java.security.SecureRandom;

/** Draws the IDs of full copies, slot assignments and cut-over requests. */
public final class RandomIds {

    private static final SecureRandom RANDOM = new SecureRandom();

    private RandomIds() {}

    /** Never negative. */
    public static long next() {
        return RANDOM.nextLong() >>> 1;
    }
}
