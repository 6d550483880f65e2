package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.run.ComparisonRound;
import dev.lockstep.topology.internal.Plural;
import java.time.Duration;

/**
 * Decides when the comparison before a cut-over has few enough changed keys left to pause the source's writes, from the duration of its
 * rounds. Not thread-safe.
 */
final class ConvergencePolicy {
    /* A round compares the keys that changed during the round before. So the rounds get shorter as long as keys are compared faster
     * than they change, and the pause is one more round. Round trips and keys that change all the time set a floor. */

    /** The longest round, without network latency, after which the writes may still be paused. */
    private static final Duration MAX_ROUND = Duration.ofSeconds(2);

    private static final Duration SHORT_ROUND = Duration.ofMillis(10);

    /** The round trips that any non-empty round needs: for the target's changes and databases, and for a key's type, size and value. */
    private static final int MIN_ROUND_TRIPS = 5;

    /** The round trips allowed for one round. A large set that grows during its scan is scanned up to three times. */
    private static final int MAX_ROUND_TRIPS = 32;

    private static final int MAX_ROUNDS_WITHOUT_PROGRESS = 5;

    /** Rounds with a far server take seconds and vary, so waiting for five in a row without progress could take minutes. */
    private static final Duration MAX_TIME_WITHOUT_PROGRESS = Duration.ofSeconds(5);

    enum Next {
        ANOTHER_ROUND,
        /** A round is now short enough to run with writes paused. */
        PAUSE,
        GIVE_UP
    }

    private Duration maxRound = MAX_ROUND;
    private long shortestRoundNanos = Long.MAX_VALUE;
    private int roundsWithoutProgress;
    private long nanosWithoutProgress;

    /**
     * Decides the next step. A very short round allows the pause at once. Otherwise rounds continue until they stop getting 10% shorter, or
     * further ones are too costly; the pause is then allowed if the round is within the maximum.
     *
     * @param roundTripTime the higher of the source's and the target's
     * @param mostlyLargeKeys whether large keys took most of the round, so that more rounds would only load the servers
     */
    Next afterRound(long roundNanos, RoundTripTime roundTripTime, boolean mostlyLargeKeys) {
        maxRound = MAX_ROUND.plusMillis(MAX_ROUND_TRIPS * roundTripTime.millis());
        Duration shortEnough = SHORT_ROUND.plusMillis(MIN_ROUND_TRIPS * roundTripTime.millis());
        boolean progress = roundNanos < shortestRoundNanos - shortestRoundNanos / 10;
        roundsWithoutProgress = progress ? 0 : roundsWithoutProgress + 1;
        nanosWithoutProgress = progress ? 0 : nanosWithoutProgress + roundNanos;
        shortestRoundNanos = Math.min(shortestRoundNanos, roundNanos);
        boolean moreRoundsAreCostly = mostlyLargeKeys || nanosWithoutProgress >= MAX_TIME_WITHOUT_PROGRESS.toNanos();
        boolean hasStalled = roundsWithoutProgress >= MAX_ROUNDS_WITHOUT_PROGRESS;
        Duration acceptable = moreRoundsAreCostly || hasStalled ? maxRound : shortEnough;
        if (roundNanos <= acceptable.toNanos()) {
            return Next.PAUSE;
        }
        // If an earlier round was within the maximum, this one may be an outlier, so it tries twice as long.
        boolean mayBeOutlier =
                shortestRoundNanos <= maxRound.toNanos() && roundsWithoutProgress < 2 * MAX_ROUNDS_WITHOUT_PROGRESS;
        return !hasStalled || mayBeOutlier ? Next.ANOTHER_ROUND : Next.GIVE_UP;
    }

    /**
     * Why it has given up after this round, and what helps.
     *
     * @param overflowed whether more keys were waiting than fit into memory
     */
    String failureMessage(ComparisonRound last, Duration took, boolean overflowed) {
        String summary = "Keys change faster than they can be compared, so the cut-over was cancelled. "
                + (overflowed
                        ? "The queue of changed keys did not fit into memory. "
                        : "Comparing the last " + Plural.of(last.keyCount(), "changed key") + " took "
                                + took.toMillis() + " ms; expected at most " + maxRound.toMillis() + " ms. "
                                + describeLargeKeys(last));
        String advice;
        if (overflowed) {
            advice = "You can increase the Java heap (-Xmx), try again when the application changes fewer keys";
        } else if (last.isMostlyLargeKeys()) {
            advice = "You can stop writing to the large keys during the cut-over, split them";
        } else {
            advice = "Try again when the application changes fewer keys";
        }
        return summary + "Writes were not paused, and the sync is unaffected. " + advice
                + ", or add --compare-paused to compare everything while writes are paused";
    }

    /** The warning that replaces {@link #failureMessage} if the user stops the writes manually. */
    static String warning(ComparisonRound last, Duration took) {
        String summary = "Comparing the last " + Plural.of(last.keyCount(), "changed key") + " took " + took.toMillis()
                + " ms. The final comparison, after you stop the writers, will take about as long. ";
        return (summary + describeLargeKeys(last)).strip();
    }

    private static String describeLargeKeys(ComparisonRound round) {
        return round.describeLargest().isEmpty()
                ? ""
                : (round.isMostlyLargeKeys() ? "Most" : "Some")
                        + " of the time was spent on large keys, which are read in full after each change: "
                        + round.describeLargest() + ". ";
    }
}
