package dev.lockstep.sync.internal.copy;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * Decides how long a source must be without a write before its writers count as stopped. Times are monotonic nanoseconds. Not
 * thread-safe.
 */
final class Quiet {
    /* A silence proves a stop only if it is far longer than those of the running application. So the quiet must last several times
     * the longest gap between the writes so far. A gap counts only as far as readings have proven it, so a slow reading makes none.
     *
     * Busy writers hide the gaps of a timer. Its command still shows a rhythm, and the quiet must outlast the next beat. */

    /** The source is watched for so long before anybody is asked to stop. */
    static final Duration LEAST_WATCH = Duration.ofSeconds(5);

    private static final long SHORTEST = Duration.ofMillis(1_500).toNanos();
    private static final int TIMES_THE_GAP = 4;
    private static final long MOST_BEYOND_THE_GAP = Duration.ofSeconds(30).toNanos();

    /** Fewer readings with a write say little about the gaps. */
    private static final int ENOUGH_WRITES = 10;

    private static final long AFTER_FEW_WRITES = Duration.ofSeconds(10).toNanos();

    private final long begunAt;
    private final long least;
    private final Map<String, Rhythm> rhythms = new HashMap<>();
    private long since;
    private long provenUntil;
    private long longestGap;
    private long writes;

    /** @param least the quiet that the user asks for, whatever is seen */
    Quiet(long begunAt, Duration least) {
        this.least = TimeUnit.NANOSECONDS.convert(least);
        this.begunAt = begunAt;
        this.since = begunAt;
        this.provenUntil = begunAt;
    }

    void sawNoWrite(long askedAt) {
        provenUntil = askedAt - since > 0 ? askedAt : since;
    }

    /** @param commands the commands that have written */
    void sawWrite(long answeredAt, Set<String> commands) {
        longestGap = Math.max(longestGap, provenUntil - since);
        since = answeredAt;
        provenUntil = answeredAt;
        writes++;
        commands.forEach(command ->
                rhythms.computeIfAbsent(command, any -> new Rhythm(answeredAt)).calledAt(answeredAt));
    }

    State state() {
        long needed = Math.max(
                writes < ENOUGH_WRITES ? AFTER_FEW_WRITES : SHORTEST,
                Math.min(TIMES_THE_GAP * longestGap, longestGap + MOST_BEYOND_THE_GAP));
        needed = Math.max(needed, least);
        for (Rhythm rhythm : rhythms.values()) {
            needed = Math.max(needed, rhythm.overdueAt() - since);
        }
        return new State(
                writes,
                since,
                Duration.ofNanos(provenUntil - since),
                Duration.ofNanos(needed),
                Duration.ofNanos(since - begunAt),
                Duration.ofNanos(longestGap));
    }

    /**
     * @param writes how many readings have shown a write
     * @param since when the last of them came
     * @param lasted how long the source has been without a write since then
     * @param watchedBefore how long it had been watched by then
     */
    record State(
            long writes, long since, Duration lasted, Duration needed, Duration watchedBefore, Duration longestGap) {

        /** Zero or less if the writers count as stopped. */
        Duration missing() {
            return needed.minus(lasted);
        }

        /** What was seen, for the user. */
        String describe() {
            return "Nobody has written to the source for " + seconds(lasted)
                    + (writes == 0
                            ? ", which is as long as it was watched."
                            : ". In the " + seconds(watchedBefore) + " before, the longest gap between writes was "
                                    + seconds(longestGap) + ".");
        }
    }

    static String seconds(Duration time) {
        return String.format(Locale.ROOT, "%.1f s", time.toMillis() / 1e3);
    }

    /** The last intervals between the calls of one command. */
    private static final class Rhythm {
        private static final int INTERVALS = 3;

        /** Calls within this time are one beat. */
        private static final long BEAT = Duration.ofMillis(500).toNanos();

        /** The application would be down too long for a slower timer, which has most likely stopped with it. */
        private static final long SLOWEST = Duration.ofSeconds(11).toNanos();

        private final Deque<Long> intervals = new ArrayDeque<>();
        private long beatAt;

        Rhythm(long beatAt) {
            this.beatAt = beatAt;
        }

        void calledAt(long now) {
            if (now - beatAt >= BEAT) {
                intervals.add(now - beatAt);
                beatAt = now;
            }
            if (intervals.size() > INTERVALS) {
                intervals.remove();
            }
        }

        /** When the next beat is clearly overdue; the last beat if there is no rhythm. */
        long overdueAt() {
            if (intervals.isEmpty()) {
                return beatAt;
            }
            long longest = Collections.max(intervals);
            boolean regular = longest <= SLOWEST && longest - Collections.min(intervals) <= longest / 4;
            return regular ? beatAt + longest + longest / 2 : beatAt;
        }
    }
}
