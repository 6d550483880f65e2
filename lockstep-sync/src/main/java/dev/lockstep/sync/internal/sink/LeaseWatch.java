package dev.lockstep.sync.internal.sink;

/** Tells from the time that another process' lease has left whether that process still renews it. Confined to one thread. */
final class LeaseWatch {

    static final long LEASE_MILLIS = 10_000;
    static final long POLL_MILLIS = 200;

    private long before = LEASE_MILLIS;

    /** @param millisLeft the next reply to PTTL */
    boolean isRenewed(long millisLeft) {
        boolean neverEnds = millisLeft == -1;
        boolean hasGrown = millisLeft > before;
        before = millisLeft;
        return neverEnds || hasGrown;
    }
}
