package dev.lockstep.sync.internal.rdb;

import java.util.Arrays;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;

/**
 * The expiry times that a load writes while commands may still need the keys, or the fields of hashes. Each lies far in the future,
 * stands for exactly one true time, and keeps its order among the others. Thread-safe, if no other thread uses it during {@link #seal}.
 */
public final class ProvisionalTimes {

    /* Most times are moved later by a fixed span, the grace. For times just below the top the sum would be too large, so these are
     * numbered in their order. That needs all of them beforehand, and the check of the files supplies them. Times above the top are
     * late enough as they are. */

    /** Redis takes no later time of a field from a client. */
    private static final long LATEST_FIELD = (1L << 46) - 1;

    private final long grace;
    private final long top;

    /** A server before 7.0 reports a time only roughly, so the numbered ones lie this far apart. */
    private final long step;

    private final NavigableSet<Long> noted = new ConcurrentSkipListSet<>();
    private long @Nullable [] numbered;

    private ProvisionalTimes(long grace, long top) {
        this.grace = grace;
        this.top = top;
        this.step = grace >> 30;
    }

    /** With a grace of 35,000 years. */
    public static ProvisionalTimes ofKeys() {
        return new ProvisionalTimes(1L << 50, 1L << 62);
    }

    /** With a grace of 278 years. */
    public static ProvisionalTimes ofFields() {
        return new ProvisionalTimes(1L << 43, LATEST_FIELD);
    }

    /** Whether a server takes this time of a field in a command. */
    public static boolean takesField(RdbFormat server, long time) {
        return server.isValkey() || time <= LATEST_FIELD;
    }

    /** The time to write. Until {@link #seal} it only learns which times there are. */
    public long of(long time) {
        if (time > top) {
            return time;
        }
        if (time <= top - 2 * grace) {
            return Math.max(0, time) + grace;
        }
        if (numbered == null) {
            noted.add(time);
            return top;
        }
        // A relative time of an old server is a little later than it was in the check.
        int found = Arrays.binarySearch(numbered, time);
        return top - grace + step * (found < 0 ? -found - 1 : found + 1);
    }

    /** Says that all times of the files have been seen. */
    public void seal() {
        numbered = noted.stream().mapToLong(Long::longValue).toArray();
        noted.clear();
    }

    /** Whether {@link #of} writes such times in place of others. A true time may look like one too. */
    public boolean covers(long time) {
        return time >= grace && time <= top;
    }

    /** The true time for a provisional one, moved by so many milliseconds as far as a server takes that. */
    public long trueTime(long provisional, long later) {
        long[] all = Objects.requireNonNull(numbered);
        long number = Math.min(all.length, (provisional - (top - grace) + step / 2) / step);
        return Math.min(top, (number > 0 ? all[(int) number - 1] : provisional - grace) + later);
    }
}
