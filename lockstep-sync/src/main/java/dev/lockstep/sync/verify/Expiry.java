package dev.lockstep.sync.verify;

import java.time.Instant;

/**
 * When a key expires, in milliseconds of its server's clock: a moment, or a range if the server reports only the time left.
 *
 * @param earliest -1 if it never expires
 */
record Expiry(long earliest, long latest) {

    static final Expiry NEVER = new Expiry(-1, -1);
    /** Replicas of servers before 7.0 count a TTL from its arrival. Times that differ by at most this much count as equal. */
    private static final long DRIFT = 1_000;

    private static final long SLIGHTLY = 10_000;

    static Expiry at(long millis) {
        return millis < 0 ? NEVER : new Expiry(millis, millis);
    }

    /** From a PTTL between two readings of the server's clock. */
    static Expiry in(long millisLeft, long before, long after) {
        return millisLeft < 0 ? NEVER : new Expiry(before + millisLeft - DRIFT, after + millisLeft + 1 + DRIFT);
    }

    /** Whether both may be the same moment. */
    boolean agrees(Expiry other) {
        return (isNever() || other.isNever())
                ? isNever() == other.isNever()
                : earliest <= other.latest && other.earliest <= latest;
    }

    /** Whether it is after the other one by no more than a few moves of a key between nodes may have taken. */
    boolean isSlightlyAfter(Expiry other) {
        return !other.isNever() && earliest > other.latest && earliest - other.latest <= SLIGHTLY;
    }

    /** Whether a clock with this reading has passed it. */
    boolean passed(long nowMillis) {
        return !isNever() && earliest <= nowMillis;
    }

    private boolean isNever() {
        return earliest < 0;
    }

    @Override
    public String toString() {
        return isNever() ? "never" : Instant.ofEpochMilli(earliest).toString();
    }
}
