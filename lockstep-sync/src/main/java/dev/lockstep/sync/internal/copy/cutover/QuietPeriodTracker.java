package dev.lockstep.sync.internal.copy.cutover;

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
 * Decides how long a source must go without a write before its writers count as stopped. A cut-over that cannot pause writes feeds it with
 * periodic samples of the source's command counters. Times are monotonic. Not thread-safe.
 */
final class QuietPeriodTracker {
    /* A time without writes proves a stop only if it is far longer than the usual gaps between the application's writes. For example, if
     * the longest gap so far was 2 s, the source must be quiet for 8 s. A gap counts only as far as samples confirm it, so a slow sample
     * does not create a gap.
     *
     * Busy writers hide the longer gaps of a periodic job. So the intervals of each command are tracked too, and the quiet period must
     * outlast the next expected call of every command that recurs regularly. */

    /** How long the source is observed before the operator is asked to stop the writers. */
    static final Duration MIN_OBSERVATION_TIME = Duration.ofSeconds(5);

    private static final long MIN_QUIET_NANOS = Duration.ofMillis(1_500).toNanos();
    private static final int GAP_MULTIPLIER = 4;
    private static final long MAX_GAP_MARGIN_NANOS = Duration.ofSeconds(30).toNanos();

    /** Fewer samples with a write say little about the gaps. */
    private static final int MIN_WRITE_SAMPLES = 10;

    private static final long SPARSE_WRITES_QUIET_NANOS = Duration.ofSeconds(10).toNanos();

    private final long startNanos;
    private final long configuredMinNanos;
    private final Map<String, Cadence> cadenceByCommand = new HashMap<>();
    private long lastWriteNanos;
    private long quietUntilNanos;
    private long longestGapNanos;
    private long writeSamples;

    /** @param configuredMin the user's lower bound on the quiet period */
    QuietPeriodTracker(long startNanos, Duration configuredMin) {
        this.configuredMinNanos = TimeUnit.NANOSECONDS.convert(configuredMin);
        this.startNanos = startNanos;
        this.lastWriteNanos = startNanos;
        this.quietUntilNanos = startNanos;
    }

    /** Confirms that no further write happened up to the time at which a sample was requested. */
    void onQuietSample(long requestNanos) {
        quietUntilNanos = requestNanos - lastWriteNanos > 0 ? requestNanos : lastWriteNanos;
    }

    /** @param commands the commands that have written */
    void onWriteSample(long replyNanos, Set<String> commands) {
        longestGapNanos = Math.max(longestGapNanos, quietUntilNanos - lastWriteNanos);
        lastWriteNanos = replyNanos;
        quietUntilNanos = replyNanos;
        writeSamples++;
        commands.forEach(command -> cadenceByCommand
                .computeIfAbsent(command, _ -> new Cadence(replyNanos))
                .onCall(replyNanos));
    }

    State state() {
        long minNanos = writeSamples < MIN_WRITE_SAMPLES ? SPARSE_WRITES_QUIET_NANOS : MIN_QUIET_NANOS;
        long beyondGapsNanos = Math.min(GAP_MULTIPLIER * longestGapNanos, longestGapNanos + MAX_GAP_MARGIN_NANOS);
        long requiredNanos = Math.max(configuredMinNanos, Math.max(minNanos, beyondGapsNanos));
        for (Cadence cadence : cadenceByCommand.values()) {
            requiredNanos = Math.max(requiredNanos, cadence.overdueAtNanos() - lastWriteNanos);
        }
        return new State(
                writeSamples,
                lastWriteNanos,
                Duration.ofNanos(quietUntilNanos - lastWriteNanos),
                Duration.ofNanos(requiredNanos),
                Duration.ofNanos(lastWriteNanos - startNanos),
                Duration.ofNanos(longestGapNanos));
    }

    /**
     * @param writeSamples how many samples have shown a write
     * @param lastWriteNanos when the last of them arrived
     * @param quietFor the confirmed time without a write since then
     * @param required how long the quiet period must last
     * @param observedBefore how long the source had been observed before the last write
     */
    record State(
            long writeSamples,
            long lastWriteNanos,
            Duration quietFor,
            Duration required,
            Duration observedBefore,
            Duration longestGap) {

        /** Zero or less if the writers count as stopped. */
        Duration remaining() {
            return required.minus(quietFor);
        }

        /** What was seen, for the user. */
        String describe() {
            return "No writes on the source for " + formatSeconds(quietFor)
                    + (writeSamples == 0
                            ? " (since monitoring began)."
                            : ". In the preceding " + formatSeconds(observedBefore)
                                    + ", the longest gap between writes was " + formatSeconds(longestGap) + ".");
        }
    }

    static String formatSeconds(Duration time) {
        return String.format(Locale.ROOT, "%.1f s", time.toMillis() / 1e3);
    }

    /** The last intervals between the calls of one command. */
    private static final class Cadence {
        private static final int MAX_INTERVALS = 3;

        /** Calls within this time count as one run of a job. */
        private static final long BURST_WINDOW_NANOS = Duration.ofMillis(500).toNanos();

        /** Waiting for a rarer job would keep the application down too long, and the job has most likely stopped with it. */
        private static final long MAX_PERIOD_NANOS = Duration.ofSeconds(11).toNanos();

        private final Deque<Long> intervalsNanos = new ArrayDeque<>();
        private long lastRunNanos;

        Cadence(long lastRunNanos) {
            this.lastRunNanos = lastRunNanos;
        }

        void onCall(long nowNanos) {
            if (nowNanos - lastRunNanos >= BURST_WINDOW_NANOS) {
                intervalsNanos.add(nowNanos - lastRunNanos);
                lastRunNanos = nowNanos;
            }
            if (intervalsNanos.size() > MAX_INTERVALS) {
                intervalsNanos.remove();
            }
        }

        /** When the next run is half a period overdue; the time of the last run if the intervals differ by more than a quarter. */
        long overdueAtNanos() {
            if (intervalsNanos.isEmpty()) {
                return lastRunNanos;
            }
            long longestNanos = Collections.max(intervalsNanos);
            boolean regular = longestNanos <= MAX_PERIOD_NANOS
                    && longestNanos - Collections.min(intervalsNanos) <= longestNanos / 4;
            return regular ? lastRunNanos + longestNanos + longestNanos / 2 : lastRunNanos;
        }
    }
}
