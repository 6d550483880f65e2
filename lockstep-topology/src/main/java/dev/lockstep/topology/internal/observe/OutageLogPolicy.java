package dev.lockstep.topology.internal.observe;

import java.time.Duration;
import java.util.Locale;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides what to log while a shard has no reachable primary: one line when the outage has lasted a while, and one when it is over, however
 * many calls wait or fail.
 */
final class OutageLogPolicy {

    /** Shorter outages, such as a switchover or a quick failover, are not logged. */
    static final long MIN_LOGGED_OUTAGE_NANOS = Duration.ofSeconds(1).toNanos();

    private static final double NANOS_PER_SECOND = 1e9;

    private boolean logged;
    private long outageStartNanos;

    /**
     * A line for the log.
     *
     * @param warning whether the outage has begun; else it is over
     */
    record Line(boolean warning, String text) {}

    /**
     * Records the shard's state, and returns the line to log, or null.
     *
     * @param lastReachableNanos when a primary last replied; if none has, when polling began
     * @param reason describes the outage; called only for a warning
     */
    @Nullable
    Line update(boolean primaryReachable, long lastReachableNanos, Supplier<String> reason, long nowNanos) {
        if (primaryReachable && logged) {
            logged = false;
            double seconds = (nowNanos - outageStartNanos) / NANOS_PER_SECOND;
            return new Line(false, String.format(Locale.ROOT, "has a reachable primary again after %.1f s", seconds));
        }
        if (!primaryReachable && !logged && nowNanos - lastReachableNanos >= MIN_LOGGED_OUTAGE_NANOS) {
            logged = true;
            outageStartNanos = lastReachableNanos;
            return new Line(true, reason.get());
        }
        return null;
    }
}
