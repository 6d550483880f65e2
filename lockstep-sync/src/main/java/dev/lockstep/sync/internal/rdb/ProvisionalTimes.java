package dev.lockstep.sync.internal.rdb;

import java.util.Arrays;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/**
 * Maps expiry times to provisional ones far in the future, and back. A load of files writes these, so that keys and hash fields do not
 * expire while later commands still need them. The mapping is one-to-one and keeps the order. Thread-safe, if no other thread uses it
 * during {@link #seal}.
 */
public final class ProvisionalTimes {

    /* Most times are moved later by a fixed span, the grace. For times just below the maximum the sum would be too large, so these are
     * replaced by their rank. That needs all of them beforehand, and the checking pass over the files supplies them. Times above the
     * maximum are late enough as they are. */

    /** Redis takes no later time of a field from a client. */
    private static final long MAX_FIELD_EXPIRY_MILLIS = (1L << 46) - 1;

    private final long graceMillis;
    private final long maxMillis;

    /** A server before 7.0 reports a time only roughly, so the ranked ones lie this far apart. */
    private final long rankStepMillis;

    private final NavigableSet<Long> collectedMillis = new ConcurrentSkipListSet<>();
    private long @Nullable [] rankedMillis;

    private ProvisionalTimes(long graceMillis, long maxMillis) {
        this.graceMillis = graceMillis;
        this.maxMillis = maxMillis;
        this.rankStepMillis = graceMillis >> 30;
    }

    /** With a grace of 35,000 years. */
    public static ProvisionalTimes ofKeys() {
        return new ProvisionalTimes(1L << 50, 1L << 62);
    }

    /** With a grace of 278 years. */
    public static ProvisionalTimes ofFields() {
        return new ProvisionalTimes(1L << 43, MAX_FIELD_EXPIRY_MILLIS);
    }

    /** Whether a server takes this time of a field in a command. */
    public static boolean acceptsFieldExpiry(RdbFormat server, long expireAtMillis) {
        return server.isValkey() || expireAtMillis <= MAX_FIELD_EXPIRY_MILLIS;
    }

    /** The time to write. Until {@link #seal} it only learns which times there are. */
    public long provisionalMillis(long expireAtMillis) {
        if (expireAtMillis > maxMillis) {
            return expireAtMillis;
        }
        if (expireAtMillis <= maxMillis - 2 * graceMillis) {
            return Math.max(0, expireAtMillis) + graceMillis;
        }
        if (rankedMillis == null) {
            collectedMillis.add(expireAtMillis);
            return maxMillis;
        }
        // A relative time of an old server is a little later than it was in the check.
        int index = Arrays.binarySearch(rankedMillis, expireAtMillis);
        return maxMillis - graceMillis + rankStepMillis * (index < 0 ? -index - 1 : index + 1);
    }

    /** Says that all times of the files have been seen. */
    public void seal() {
        rankedMillis = collectedMillis.stream().mapToLong(Long::longValue).toArray();
        collectedMillis.clear();
    }

    /** Whether {@link #provisionalMillis} writes such times in place of others. A true time may look like one too. */
    public boolean isInProvisionalRange(long expireAtMillis) {
        return expireAtMillis >= graceMillis && expireAtMillis <= maxMillis;
    }

    /** The true time for a provisional one, moved by so many milliseconds as far as a server takes that. */
    public long trueMillis(long provisionalMillis, long shiftMillis) {
        long[] all = Objects.requireNonNull(rankedMillis);
        long rank = Math.min(
                all.length, (provisionalMillis - (maxMillis - graceMillis) + rankStepMillis / 2) / rankStepMillis);
        return Math.min(maxMillis, (rank > 0 ? all[(int) rank - 1] : provisionalMillis - graceMillis) + shiftMillis);
    }
}
