package dev.lockstep.topology.internal;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Formats durations for messages. */
public final class Durations {

    private Durations() {}

    public static String format(long nanos) {
        return format(Duration.ofNanos(nanos));
    }

    /** Returns, for example, "250 ms", "90 s" or "24 h". */
    public static String format(Duration time) {
        long millis = TimeUnit.MILLISECONDS.convert(time); // unlike toMillis(), this cannot overflow
        if (millis <= 0 || millis % 1000 != 0) {
            return millis + " ms";
        }
        return millis % 3_600_000 == 0 ? millis / 3_600_000 + " h" : millis / 1000 + " s";
    }
}
