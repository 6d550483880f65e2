package dev.lockstep.watch.internal.history;

import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/** The time ranges of the web page's charts. Each is divided into the same number of steps. */
public enum Range {
    MINUTES("5m", Duration.ofMinutes(5)),
    HOUR("1h", Duration.ofHours(1)),
    DAY("24h", Duration.ofDays(1)),
    WEEK("7d", Duration.ofDays(7));

    static final int STEPS = 300;

    public final String label;
    public final long millis;

    Range(String label, Duration length) {
        this.label = label;
        this.millis = length.toMillis();
    }

    public static Optional<Range> fromLabel(String label) {
        return Arrays.stream(values())
                .filter(range -> range.label.equalsIgnoreCase(label))
                .findFirst();
    }

    long stepMillis() {
        return millis / STEPS;
    }
}
