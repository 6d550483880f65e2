package dev.lockstep.drill.internal.faults;

import java.time.Duration;
import java.util.SplittableRandom;

/** The range from which a schedule draws how long a fault lasts. */
public record DurationRange(int minMillis, int maxMillis) {

    /** For a fault that is over as soon as its work is done. */
    public static final DurationRange NO_TIME = new DurationRange(0, 0);

    public static DurationRange millis(int minMillis, int maxMillis) {
        return new DurationRange(minMillis, maxMillis);
    }

    /** Draws a duration. Consumes a random number only if the range has more than one value. */
    public Duration draw(SplittableRandom random) {
        int spreadMillis = maxMillis - minMillis;
        return Duration.ofMillis(spreadMillis == 0 ? minMillis : minMillis + random.nextInt(spreadMillis));
    }
}
