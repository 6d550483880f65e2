package dev.lockstep.client.internal.call;

import java.time.Duration;
import java.util.Locale;

/** How fresh a read must be: the inside of the public class {@code Consistency}. */
public record Freshness(Level level, Duration bound) {

    public static final Freshness PRIMARY = new Freshness(Level.PRIMARY, Duration.ZERO);
    public static final Freshness SESSION = new Freshness(Level.SESSION, Duration.ZERO);

    public enum Level {
        PRIMARY,
        SESSION,
        BOUNDED,
        ANY
    }

    @Override
    public String toString() {
        return level == Level.BOUNDED
                ? "boundedStaleness(" + bound.toMillis() + " ms)"
                : level.name().toLowerCase(Locale.ROOT);
    }
}
