package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.failure.OperatorNeededException;

/**
 * Adds a grace to the expiry times that are written to a target which is not in step yet.
 *
 * <p>While a copy is behind, the source may renew a key long before it expires. The target is a primary that expires keys by its
 * own clock, so it could remove the key before the renewal arrives. So until the copy is live, every expiry time is written far
 * later than it is. The true times are restored just before the copy goes live.
 */
public final class ExpiryGrace {
    /* The grace is so long that a time with grace cannot be mistaken for a true one. So restoring the true times can be interrupted
     * and restarted. Meanwhile the source's own expiries arrive as deletions. */

    /** Milliseconds: 35,000 years. No time of a source is so late. */
    public static final long GRACE = 1L << 50;

    private ExpiryGrace() {}

    /** @throws OperatorNeededException if the time is so late that it could be mistaken for one with grace */
    public static long graced(long expireAt) {
        if (expireAt >= GRACE) {
            throw new OperatorNeededException(
                    "A key expires at " + expireAt + " ms, more than 35,000 years from now; expected less than " + GRACE
                            + ". Give it a time that is sooner, or none");
        }
        return expireAt + GRACE;
    }

    public static boolean isGraced(long expireAt) {
        return expireAt >= GRACE;
    }

    public static long trueTime(long expireAt) {
        return isGraced(expireAt) ? expireAt - GRACE : expireAt;
    }
}
