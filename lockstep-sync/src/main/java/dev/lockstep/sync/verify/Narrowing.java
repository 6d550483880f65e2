package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.Distance;
import java.time.Duration;

/** Decides, from how long the rounds of a comparison take, when to pause the source's writes. Not thread-safe. */
final class Narrowing {
    /* A round compares the keys that changed during the round before. So the rounds get shorter as long as keys are compared faster
     * than they change, and the pause is one more round. Round trips and keys that change all the time set a floor. */

    /** The longest round with near servers after which the writes are still paused. */
    private static final Duration LONGEST = Duration.ofSeconds(2);

    private static final Duration SHORT = Duration.ofMillis(10);

    /** What any round with a key takes: the target's changes and databases, and the key's type, size and value. */
    private static final int FEWEST_ROUND_TRIPS = 5;

    /** What a round may take. A large set that grows during its scan is scanned up to three times. */
    private static final int MOST_ROUND_TRIPS = 32;

    private static final int WITHOUT_PROGRESS = 5;

    enum Next {
        ANOTHER_ROUND,
        PAUSE,
        GIVE_UP
    }

    private Duration longest = LONGEST;
    private long shortest = Long.MAX_VALUE;
    private int withoutProgress;

    /**
     * @param distance of the farther side, as it is known by now
     * @param mostlyLargeKeys whether those took most of the round. Reading them again would only burden the servers.
     */
    Next after(long roundNanos, Distance distance, boolean mostlyLargeKeys) {
        longest = LONGEST.plusMillis(MOST_ROUND_TRIPS * distance.millis());
        Duration shortEnough = SHORT.plusMillis(FEWEST_ROUND_TRIPS * distance.millis());
        boolean progress = roundNanos < shortest - shortest / 10;
        withoutProgress = progress ? 0 : withoutProgress + 1;
        shortest = Math.min(shortest, roundNanos);
        if (roundNanos <= (mostlyLargeKeys ? longest : shortEnough).toNanos()) {
            return Next.PAUSE;
        }
        if (withoutProgress < WITHOUT_PROGRESS) {
            return Next.ANOTHER_ROUND;
        }
        if (roundNanos <= longest.toNanos()) {
            return Next.PAUSE;
        }
        // One slow round among short ones is no reason to give up.
        return shortest <= longest.toNanos() && withoutProgress < 2 * WITHOUT_PROGRESS
                ? Next.ANOTHER_ROUND
                : Next.GIVE_UP;
    }

    /**
     * Why it has given up after this round, and what helps.
     *
     * @param overflowed whether more keys were waiting than fit into memory
     */
    String complaint(Round last, Duration took, boolean overflowed) {
        String seen = "Keys change faster than they can be compared: the last " + last.keys() + " took "
                + took.toMillis() + " ms" + (overflowed ? ", and more were waiting than fit into memory" : "")
                + "; expected at most " + longest.toMillis() + " ms. ";
        String advice;
        if (overflowed) {
            advice = "Give Java a larger heap (-Xmx), try again when the application changes fewer keys";
        } else if (last.isMostlyLargeKeys()) {
            advice = "Stop the writes to these keys during the cut-over, make them smaller";
        } else {
            advice = "Try again when the application changes fewer keys";
        }
        return seen + largeKeys(last) + "No write was paused, and the copy is unchanged. " + advice
                + ", or add --compare-paused to compare everything while writes are paused";
    }

    /** What to tell a user who stops the writes, and waits for the last round, if it would have given up after this one. */
    static String warning(Round last, Duration took) {
        return "Comparing the last " + last.keys() + " changed keys took " + took.toMillis() + " ms. " + largeKeys(last)
                + "Expect to wait about as long after the writes have stopped.";
    }

    private static String largeKeys(Round round) {
        return round.largest().isEmpty()
                ? ""
                : (round.isMostlyLargeKeys() ? "Most" : "Some")
                        + " of the time went to large keys, which are read whole after each change: " + round.largest()
                        + ". ";
    }
}
