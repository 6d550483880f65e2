package dev.lockstep.sync.internal.transfer.state;

/** Detects from successive PTTL replies whether another process still renews its lease key. Confined to one thread. */
public final class LeaseRenewalDetector {

    public static final long LEASE_MILLIS = 10_000;
    static final long POLL_MILLIS = 200;

    private long previousMillisLeft = LEASE_MILLIS;

    /** @param millisLeft the next reply to PTTL */
    boolean isRenewed(long millisLeft) {
        boolean hasNoExpiry = millisLeft == -1;
        boolean hasGrown = millisLeft > previousMillisLeft;
        previousMillisLeft = millisLeft;
        return hasNoExpiry || hasGrown;
    }
}
