package dev.lockstep.sync.internal.backup.recorder;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Throttles a backup's warnings to one per text and minute, and tracks how long warnings have persisted. Thread-safe. */
final class BackupWarnings {

    private static final Duration REPEAT_INTERVAL = Duration.ofMinutes(1);
    /** A series of warnings ends after this long without one. */
    private static final Duration QUIET_PERIOD = REPEAT_INTERVAL.multipliedBy(2);

    private final Consumer<String> listener;
    private final Map<String, Instant> reportedAtByText = new HashMap<>();
    private @Nullable Instant seriesStartedAt;
    private Instant lastWarningAt = Instant.MIN;

    BackupWarnings(Consumer<String> listener) {
        this.listener = listener;
    }

    synchronized void add(String text, Instant now) {
        seriesStartedAt = isQuiet(now) ? now : seriesStartedAt;
        lastWarningAt = now;
        reportedAtByText.values().removeIf(time -> time.plus(REPEAT_INTERVAL).isBefore(now));
        if (reportedAtByText.putIfAbsent(text, now) == null) {
            listener.accept(text);
        }
    }

    synchronized boolean havePersistedFor(Duration duration, Instant now) {
        return seriesStartedAt != null
                && !isQuiet(now)
                && seriesStartedAt.plus(duration).isBefore(now);
    }

    private boolean isQuiet(Instant now) {
        return !lastWarningAt.plus(QUIET_PERIOD).isAfter(now);
    }
}
