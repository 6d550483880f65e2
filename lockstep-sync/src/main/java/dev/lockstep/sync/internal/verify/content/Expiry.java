package dev.lockstep.sync.internal.verify.content;

import java.time.Instant;

/**
 * When a key expires, in milliseconds of its server's clock: a moment, or a range if the server reports only the time left.
 *
 * @param earliestMillis -1 if it never expires
 */
public record Expiry(long earliestMillis, long latestMillis) {

    public static final Expiry NEVER = new Expiry(-1, -1);
    /** The reply to PTTL or PEXPIRETIME for a key that does not exist. */
    public static final long NO_SUCH_KEY = -2;
    /** Replicas of servers before 7.0 count a TTL from its arrival. Times that differ by at most this much count as equal. */
    private static final long TOLERANCE_MILLIS = 1_000;

    private static final long MAX_MIGRATION_DELAY_MILLIS = 10_000;

    public static Expiry at(long millis) {
        return millis < 0 ? NEVER : new Expiry(millis, millis);
    }

    /** From a PTTL between two readings of the server's clock. */
    public static Expiry fromTtl(long millisLeft, long beforeMillis, long afterMillis) {
        return millisLeft < 0
                ? NEVER
                : new Expiry(
                        beforeMillis + millisLeft - TOLERANCE_MILLIS, afterMillis + millisLeft + 1 + TOLERANCE_MILLIS);
    }

    /** Whether both may be the same moment. */
    public boolean overlaps(Expiry other) {
        return (isNever() || other.isNever())
                ? isNever() == other.isNever()
                : earliestMillis <= other.latestMillis && other.earliestMillis <= latestMillis;
    }

    /**
     * Whether this expiry is later than the other, but by so little that MIGRATE may be the cause. MIGRATE sends a relative TTL, so each
     * move of a key delays its expiry.
     */
    boolean isSlightlyAfter(Expiry other) {
        return !other.isNever()
                && earliestMillis > other.latestMillis
                && earliestMillis - other.latestMillis <= MAX_MIGRATION_DELAY_MILLIS;
    }

    /** Whether a clock with this reading has passed it. */
    boolean hasPassed(long nowMillis) {
        return !isNever() && earliestMillis <= nowMillis;
    }

    private boolean isNever() {
        return earliestMillis < 0;
    }

    @Override
    public String toString() {
        return isNever() ? "never" : Instant.ofEpochMilli(earliestMillis).toString();
    }
}
