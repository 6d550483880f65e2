package dev.lockstep.sync.internal.backup;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Passes each warning of a backup on once a minute at most, and knows how long warnings have kept coming. Thread-safe. */
final class BackupWarnings {

    private static final Duration REPEAT = Duration.ofMinutes(1);
    /** A trouble is over when it has had no warning for so long. */
    private static final Duration QUIET = REPEAT.multipliedBy(2);

    private final Consumer<String> listener;
    private final Map<String, Instant> passedOn = new HashMap<>();
    private @Nullable Instant troubledSince;
    private Instant lastWarning = Instant.MIN;

    BackupWarnings(Consumer<String> listener) {
        this.listener = listener;
    }

    synchronized void add(String text, Instant now) {
        troubledSince = isQuiet(now) ? now : troubledSince;
        lastWarning = now;
        passedOn.values().removeIf(time -> time.plus(REPEAT).isBefore(now));
        if (passedOn.putIfAbsent(text, now) == null) {
            listener.accept(text);
        }
    }

    synchronized boolean haveLasted(Duration time, Instant now) {
        return troubledSince != null
                && !isQuiet(now)
                && troubledSince.plus(time).isBefore(now);
    }

    private boolean isQuiet(Instant now) {
        return !lastWarning.plus(QUIET).isAfter(now);
    }
}
