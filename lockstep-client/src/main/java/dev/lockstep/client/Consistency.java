package dev.lockstep.client;

import dev.lockstep.client.internal.call.Freshness;
import java.time.Duration;

/** How fresh a read must be, and therefore which nodes may answer it. Writes always go to the primary. Immutable. */
public final class Consistency {

    private static final Consistency PRIMARY_ONLY = new Consistency(Freshness.PRIMARY);
    private static final Consistency PRIMARY_PREFERRED = new Consistency(Freshness.PRIMARY_PREFERRED);
    private static final Consistency SESSION = new Consistency(Freshness.SESSION);
    private static final Consistency ANY = new Consistency(new Freshness(Freshness.Level.ANY, Duration.ZERO));

    final Freshness freshness;

    private Consistency(Freshness freshness) {
        this.freshness = freshness;
    }

    /** Only the primary answers. */
    public static Consistency primary() {
        return PRIMARY_ONLY;
    }

    /** The primary answers. While it is unreachable, or silent for longer than the socket timeout, this is {@link #session()}. */
    public static Consistency primaryPreferred() {
        return PRIMARY_PREFERRED;
    }

    /**
     * Any node may answer that has everything that the session has written or read. So a session reads its own writes, and never goes
     * back in time.
     */
    public static Consistency session() {
        return SESSION;
    }

    /**
     * Any node may answer that has every write, from any client, that was acknowledged more than {@code bound} before the call.
     * Lockstep measures this with its own clock and the primary's replies, and uses no server's clock.
     *
     * @param bound more than zero. If it is shorter than a network round trip, every read has to ask the primary first
     */
    public static Consistency boundedStaleness(Duration bound) {
        if (!bound.isPositive()) {
            throw new IllegalArgumentException("The duration of boundedStaleness must be positive, but was "
                    + bound.toMillis() + " ms. To read the latest data, use Consistency.primary()");
        }
        return new Consistency(new Freshness(Freshness.Level.BOUNDED, bound));
    }

    /** Any node may answer, however old its data is. This is the only level without a promise. */
    public static Consistency any() {
        return ANY;
    }

    @Override
    public String toString() {
        return freshness.toString();
    }
}
