package dev.lockstep.topology.internal.observe;

import java.time.Duration;
import java.util.Locale;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides what to log while a shard has no primary that answers: one line when the outage has lasted a while, and one when it is over,
 * however many calls wait or fail. Time is an argument.
 */
final class Outage {

    /** A switchover, and a failover that the servers agree on quickly, are over by then. */
    static final long WORTH_TELLING = Duration.ofSeconds(1).toNanos();

    private static final double NANOS_PER_SECOND = 1e9;

    private boolean logged;
    private long since;

    /**
     * A line for the log.
     *
     * @param warning whether the outage has begun; else it is over
     */
    record Line(boolean warning, String text) {}

    /**
     * Takes the shard's present state. Returns the line to log, or null.
     *
     * @param answers whether there is a primary that answers
     * @param lastSeen when one did, in nanoseconds of the watcher's clock; else when it was first looked for
     * @param why gives the reason for the outage; called only for a warning
     */
    @Nullable
    Line look(boolean answers, long lastSeen, Supplier<String> why, long now) {
        if (answers && logged) {
            logged = false;
            double seconds = (now - since) / NANOS_PER_SECOND;
            return new Line(
                    false, String.format(Locale.ROOT, "has a primary that answers again, after %.1f s", seconds));
        }
        if (!answers && !logged && now - lastSeen >= WORTH_TELLING) {
            logged = true;
            since = lastSeen;
            return new Line(true, why.get());
        }
        return null;
    }
}
