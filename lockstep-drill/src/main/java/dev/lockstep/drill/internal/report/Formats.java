package dev.lockstep.drill.internal.report;

import java.time.Duration;
import java.util.Locale;

/** Formats numbers and times for messages and reports. */
public final class Formats {

    /** The label for durable writes that were executed, but that too few replicas confirmed in time. */
    public static final String UNCONFIRMED_LABEL = "durable writes not confirmed in time";

    private Formats() {}

    /** Such as {@code 12,345}. */
    public static String number(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    /** Formats a share from 0 to 1. A negative share means that there was nothing to count. */
    public static String percent(double share) {
        return share < 0 ? "-" : String.format(Locale.ROOT, "%.1f%%", share * 100);
    }

    /** A duration as the command line takes it, such as {@code 20s} or {@code 250ms}. */
    public static String duration(Duration duration) {
        return duration.toMillis() % 1_000 == 0 ? duration.toSeconds() + "s" : duration.toMillis() + "ms";
    }

    /** A measured time, in milliseconds up to ten seconds. */
    public static String millis(long nanos) {
        return nanos < 10_000_000_000L
                ? String.format(Locale.ROOT, "%,d ms", nanos / 1_000_000)
                : String.format(Locale.ROOT, "%.1f s", nanos / 1e9);
    }

    /** A measured time in whole seconds, such as {@code 45 s}. */
    public static String seconds(long nanos) {
        return (nanos + 500_000_000) / 1_000_000_000 + " s";
    }

    /** A moment of the drill, such as {@code 12.345 s}. */
    public static String timestamp(long nanos) {
        return String.format(Locale.ROOT, "%.3f s", nanos / 1e9);
    }
}
