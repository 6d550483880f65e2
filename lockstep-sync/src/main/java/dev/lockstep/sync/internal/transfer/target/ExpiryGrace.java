package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.failure.OperatorNeededException;

/**
 * Adds the expiry grace to expiry times, and removes it again.
 *
 * <p>While a copy is behind, the source may renew a key long before it expires. The target expires keys by its own clock, so it could
 * remove the key before the renewal arrives. So until the copy has caught up, every expiry time is written 35,000 years late. A time with
 * grace is recognised by its size alone, so restoring the true times can be interrupted and restarted. Meanwhile the source's own expiries
 * arrive as deletions.
 */
public final class ExpiryGrace {

    public static final long GRACE_MILLIS = 1L << 50;

    /** Times from here on are left alone. Applications write them for "never", such as JavaScript's largest integer. */
    private static final long NEVER_MILLIS = 2 * GRACE_MILLIS;

    // The years 2004 and 10889: the true times that are plausible for a time with an upstream copy's grace.
    private static final long MIN_UPSTREAM_MILLIS = 1L << 40;
    private static final long MAX_UPSTREAM_MILLIS = 1L << 48;

    private ExpiryGrace() {}

    /** False for a time that means "never", or that has an upstream copy's grace already. */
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

    /** Removes the grace that an upstream copy, whose target is this copy's source, has added. Any other time is unchanged. */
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
