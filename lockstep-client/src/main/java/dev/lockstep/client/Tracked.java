package dev.lockstep.client;

import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.ReuseTerms;
import dev.lockstep.client.internal.history.TrackingPeriod;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A value that was read and may be returned again for a while, or the place where one will stand. Immutable.
 *
 * <p>Kept by {@link TrackedReads}, in a map that its user provides.
 *
 * @param <V> value type
 */
public final class Tracked<V> {
    /* The connection that brings the values brings the changes too. So a report of the primary on it, "I stand at p", says
     * that all changes up to p have arrived, and every value that is still kept is what the primary had at p. Hence:
     *
     *   lease          The report was asked for at most so long ago: a primary that is frozen or cut off makes no more.
     *   session        All that the session has seen is at or before p: its own writes, what it read elsewhere, a token.
     *   failover       The report's lineage is that in which calls are answered now.
     *   moved slot     The slot is where it was, and was nowhere else meanwhile.
     *   order          The report was there before the value was looked up, or else a change that it covers may have
     *                  taken the value away just after it was found. */

    private final @Nullable V value;

    // A copy of the terms, which saves each hit a look-up in memory. A mere place has no period.
    private final @Nullable TrackingPeriod period;
    private final ReuseTerms.@Nullable Seen seen;
    private final long leaseNanos;
    private final long until;
    private final int slot;
    private final int moves;
    private final int bucket;

    Tracked(@Nullable V value, @Nullable ReuseTerms terms) {
        this.value = value;
        this.period = terms == null ? null : terms.period();
        this.seen = terms == null ? null : terms.seen();
        this.leaseNanos = terms == null ? 0 : terms.leaseNanos();
        this.until = terms == null ? 0 : terms.until();
        this.slot = terms == null ? 0 : terms.slot();
        this.moves = terms == null ? 0 : terms.moves();
        this.bucket = terms == null ? 0 : terms.bucket();
    }

    /** What stands for a value that was asked for and is not there yet. */
    static <V> Tracked<V> placeholder() {
        return new Tracked<>(null, null);
    }

    /** The value; null if the key did not exist. */
    public @Nullable V value() {
        return value;
    }

    /**
     * The history of Redis in which the value was read, and in which all changes of it are told: the replication id of its primary.
     * Null if it may not be returned any more.
     */
    public @Nullable String history() {
        TrackingPeriod.Report latest = period == null ? null : period.latest();
        return latest == null ? null : latest.position().history();
    }

    /**
     * Whether the value may be returned now.
     *
     * @param now when it was asked for
     * @param number of a report that was made before the value was looked up
     * @param session that must have seen nothing newer, either; null for none but the reader's own
     */
    boolean holds(long now, long number, @Nullable Floors session) {
        if (period == null) {
            return false;
        }
        TrackingPeriod.Report latest = period.latest();
        if (latest == null || latest.number() > number) {
            return false;
        }

        return now - until < 0
                && now - latest.askedAt() < leaseNanos
                && Objects.equals(latest.lineage(), period.shard.lineage())
                && period.shard.owns(slot, moves)
                && (seen == null || seen.isCoveredBy(latest, bucket))
                && (session == null || period.shard.isCovered(session, latest));
    }

    /** Whether the primary has not told in time where it stands. */
    boolean isLapsed(long now) {
        TrackingPeriod.Report latest = period == null ? null : period.latest();
        return latest != null && now - latest.askedAt() >= leaseNanos;
    }
}
