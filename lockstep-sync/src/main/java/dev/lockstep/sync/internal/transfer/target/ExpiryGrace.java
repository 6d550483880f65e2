package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.failure.OperatorNeededException;

/**
 * Adds a grace period to the expiry times that are written to a target which has not caught up yet.
 *
 * <p>While a copy is behind, the source may renew a key long before it expires. The target is a primary that expires keys by its own clock,
 * so it could remove the key before the renewal arrives. So until the copy has caught up, every expiry time is written far later than it
 * is. The true times are restored just before the copy goes live.
 */
public final class ExpiryGrace {
    /* The grace is so long that a time with grace cannot be mistaken for a true one. So restoring the true times can be interrupted
     * and restarted. Meanwhile the source's own expiries arrive as deletions. */

    /** 35,000 years. */
    public static final long GRACE_MILLIS = 1L << 50;

    /** Applications write later times for "never", such as JavaScript's largest integer. */
    private static final long NEVER_MILLIS = 2 * GRACE_MILLIS;

    /** The years 2004 and 10889. A source's time with grace is taken for another copy's if the true time is between these. */
    private static final long MIN_UPSTREAM_MILLIS = 1L << 40;

    private static final long MAX_UPSTREAM_MILLIS = 1L << 48;

    private ExpiryGrace() {}

    /** False for a source's time that is late enough already. */
    public static boolean needsGrace(long expireAtMillis) {
        return expireAtMillis < NEVER_MILLIS && withoutUpstreamGrace(expireAtMillis) == expireAtMillis;
    }

    /** @throws OperatorNeededException if the time could be mistaken for one with grace */
    public static long withGrace(long expireAtMillis) {
        if (!needsGrace(expireAtMillis)) {
            return expireAtMillis;
        }
        if (hasGrace(expireAtMillis)) {
            throw new OperatorNeededException(
                    "Cannot copy a key that expires more than 35,000 years from now. Shorten or remove the TTL of the"
                            + " key whose PEXPIRETIME is "
                            + expireAtMillis);
        }
        return expireAtMillis + GRACE_MILLIS;
    }

    /** Returns the true time if the source is itself the target of a copy that was behind; any other time is unchanged. */
    public static long withoutUpstreamGrace(long expireAtMillis) {
        long trueMillis = withoutGrace(expireAtMillis);
        return trueMillis >= MIN_UPSTREAM_MILLIS && trueMillis < MAX_UPSTREAM_MILLIS ? trueMillis : expireAtMillis;
    }

    public static boolean hasGrace(long expireAtMillis) {
        return expireAtMillis >= GRACE_MILLIS && expireAtMillis < NEVER_MILLIS;
    }

    public static long withoutGrace(long expireAtMillis) {
        return hasGrace(expireAtMillis) ? expireAtMillis - GRACE_MILLIS : expireAtMillis;
    }
}
