package dev.lockstep.client;

import dev.lockstep.client.internal.call.Freshness;
import java.time.Duration;

/**
 * How fresh an answer must be, and so which copies may give it. Immutable.
 *
 * <p>Writes always go to the primary; consistency is about reads.
 */
public final class Consistency {

    private static final Consistency PRIMARY_ONLY = new Consistency(Freshness.PRIMARY);
    private static final Consistency SEEN_BY_SESSION = new Consistency(Freshness.SESSION);
    private static final Consistency ANYTHING = new Consistency(new Freshness(Freshness.Level.ANY, Duration.ZERO));

    final Freshness freshness;

    private Consistency(Freshness freshness) {
        this.freshness = freshness;
    }

    /** The primary answers. */
    public static Consistency primary() {
        return PRIMARY_ONLY;
    }

    /**
     * Any copy answers that holds all that the session has written or read: a session reads its own writes and never goes
     * back in time.
     */
    public static Consistency session() {
        return SEEN_BY_SESSION;
    }

    /**
     * Any copy answers that holds every write which anybody got acknowledged more than {@code bound} before the call was
     * made. Measured with this process's clock against answers of the primary; no server clock is involved.
     *
     * @param bound longer than zero; below a network round trip every read has to ask the primary first
     */
    public static Consistency boundedStaleness(Duration bound) {
        if (bound.isNegative() || bound.isZero()) {
            throw new IllegalArgumentException(
                    "The staleness bound is " + bound + "; expected more than zero, or Consistency.primary()");
        }
        return new Consistency(new Freshness(Freshness.Level.BOUNDED, bound));
    }

    /** Any copy answers, however old its data. The only level without a promise. */
    public static Consistency any() {
        return ANYTHING;
    }

    @Override
    public String toString() {
        return freshness.toString();
    }
}
