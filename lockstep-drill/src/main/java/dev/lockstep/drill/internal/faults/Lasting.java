package dev.lockstep.drill.internal.faults;

import java.time.Duration;
import java.util.SplittableRandom;

/** The range from which a schedule draws how long a fault lasts. */
public record Lasting(int shortestMillis, int longestMillis) {

    /** For a fault that is over as soon as its work is done. */
    public static final Lasting NO_TIME = new Lasting(0, 0);

    public static Lasting millis(int shortest, int longest) {
        return new Lasting(shortest, longest);
    }

    /** Takes a random number only if there is a choice. */
    public Duration draw(SplittableRandom random) {
        int spread = longestMillis - shortestMillis;
        return Duration.ofMillis(spread == 0 ? shortestMillis : shortestMillis + random.nextInt(spread));
    }
}
