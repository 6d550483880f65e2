package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.failure.OperatorNeededException;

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

    /** 35,000 years. No expiry time of a source is that late. */
    public static final long GRACE_MILLIS = 1L << 50;

    private ExpiryGrace() {}

    /** @throws OperatorNeededException if the time is so late that it could be mistaken for one with grace */
    public static long withGrace(long expireAtMillis) {
        if (expireAtMillis >= GRACE_MILLIS) {
            throw new OperatorNeededException(
                    "A key expires at " + expireAtMillis + " ms, more than 35,000 years from now; expected less than "
                            + GRACE_MILLIS + ". Give it a time that is sooner, or none");
        }
        return expireAtMillis + GRACE_MILLIS;
    }

    public static boolean hasGrace(long expireAtMillis) {
        return expireAtMillis >= GRACE_MILLIS;
    }

    public static long withoutGrace(long expireAtMillis) {
        return hasGrace(expireAtMillis) ? expireAtMillis - GRACE_MILLIS : expireAtMillis;
    }
}
