package dev.lockstep.client.internal.call;

import java.time.Duration;
import java.util.Locale;

/**
 * How fresh a read must be: the internal form of the public class {@code Consistency}.
 *
 * @param bound the maximum staleness for {@code BOUNDED}; zero otherwise
 * @param prefersPrimary whether replicas answer only while the primary is unavailable
 */
public record Freshness(Level level, Duration bound, boolean prefersPrimary) {

    public static final Freshness PRIMARY = new Freshness(Level.PRIMARY, Duration.ZERO);
    public static final Freshness SESSION = new Freshness(Level.SESSION, Duration.ZERO);

    public static final Freshness PRIMARY_PREFERRED = new Freshness(Level.SESSION, Duration.ZERO, true);

    public enum Level {
        PRIMARY,
        SESSION,
        BOUNDED,
        ANY
    }

    public Freshness(Level level, Duration bound) {
        this(level, bound, false);
    }

    @Override
    public String toString() {
        if (prefersPrimary) {
            return "primaryPreferred";
        }
        return level == Level.BOUNDED
                ? "boundedStaleness(" + bound.toMillis() + " ms)"
                : level.name().toLowerCase(Locale.ROOT);
    }
}
