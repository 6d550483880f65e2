package dev.lockstep.client.internal.runtime;

import java.util.concurrent.TimeUnit;

/** Formats durations for messages. */
public final class Durations {

    private Durations() {}

    public static String format(long nanos) {
        long millis = TimeUnit.NANOSECONDS.toMillis(nanos);
        return millis % 1000 == 0 && millis > 0 ? millis / 1000 + " s" : millis + " ms";
    }
}
