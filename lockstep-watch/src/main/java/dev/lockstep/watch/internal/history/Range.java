package dev.lockstep.watch.internal.history;

import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;

/** How far the picture looks back. Each range has the same number of steps. */
public enum Range {
    MINUTES("5m", Duration.ofMinutes(5)),
    HOUR("1h", Duration.ofHours(1)),
    DAY("24h", Duration.ofDays(1)),
    WEEK("7d", Duration.ofDays(7));

    static final int STEPS = 300;

    public final String word;
    public final long millis;

    Range(String word, Duration length) {
        this.word = word;
        this.millis = length.toMillis();
    }

    public static Optional<Range> named(String word) {
        return Arrays.stream(values())
                .filter(range -> range.word.equalsIgnoreCase(word))
                .findFirst();
    }

    long step() {
        return millis / STEPS;
    }
}
