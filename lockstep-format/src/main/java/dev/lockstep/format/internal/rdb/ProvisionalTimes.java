package dev.lockstep.format.internal.rdb;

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

    /* A time is normally just moved later by graceMillis. The few that are too close to maxMillis for that are numbered in their order
     * (ranked), and the ranks are spread over a range that the normal times do not reach. The load's dry run collects them before seal().
     *
     *     real time                        provisional time
     *     up to max - 2 * grace            real time + grace
     *     from there to max                max - grace + rank * rankStep, with ranks from 1
     *     above max                        unchanged, since it is late enough */

    /** The latest hash field expiry time that Redis accepts in a command. */
    private static final long MAX_FIELD_EXPIRY_MILLIS = (1L << 46) - 1;

    private final long graceMillis;
    private final long maxMillis;

    /** The distance between two ranks. A server before 7.0 reports expiry times only approximately, so they are rounded to the nearest. */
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

    /** Returns the provisional time to write. Before {@link #seal}, a time that needs a rank is collected, and gets a placeholder. */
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
        // The time may not be found: an old server's relative TTL resolves to a slightly later time than in the dry
        // run. It then gets the rank of the preceding time.
        int index = Arrays.binarySearch(rankedMillis, expireAtMillis);
        int rank = index < 0 ? -index - 1 : index + 1;
        return maxMillis - graceMillis + rankStepMillis * rank;
    }

    /** Says that all times of the files have been seen. */
    public void seal() {
        rankedMillis = collectedMillis.stream().mapToLong(Long::longValue).toArray();
        collectedMillis.clear();
    }

    /** Whether a time lies in the range of provisional times. A real time may lie there too. */
    public boolean isInProvisionalRange(long expireAtMillis) {
        return expireAtMillis >= graceMillis && expireAtMillis <= maxMillis;
    }

    /** Returns the real time for a provisional one, plus {@code shiftMillis}, capped at the maximum. */
    public long trueMillis(long provisionalMillis, long shiftMillis) {
        long[] all = Objects.requireNonNull(rankedMillis);
        long nearestRank = (provisionalMillis - (maxMillis - graceMillis) + rankStepMillis / 2) / rankStepMillis;
        long rank = Math.min(all.length, nearestRank);
        long realMillis = rank > 0 ? all[(int) rank - 1] : provisionalMillis - graceMillis;
        return Math.min(maxMillis, realMillis + shiftMillis);
    }
}
