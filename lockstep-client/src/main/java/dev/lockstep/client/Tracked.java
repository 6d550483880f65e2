package dev.lockstep.client;

import dev.lockstep.client.internal.history.Floors;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.ReuseTerms;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.topology.Position;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A value that a near cache may return again for a while, or a placeholder for such a value. Immutable.
 *
 * <p>{@link TrackedReads} keeps these in a map that its user provides.
 *
 * @param <V> value type
 */
public final class Tracked<V> {
    /* Values and invalidations arrive on the same connection. So once the primary reports position p there, all invalidations up to p
     * have arrived, and every value that is still kept equals the primary's value at p. A hit therefore checks:
     *
     *   lease          The client asked for the report within the lease. A primary that is frozen or cut off sends no reports.
     *   session        All that the session has seen is at or before p: its own writes, its reads elsewhere, and tokens.
     *   failover       The report belongs to the lineage that answers calls now.
     *   moved slot     The slot has not moved since the read, not even away and back.
     *   order          The report arrived before the look-up. Otherwise an invalidation that it covers may have removed the value
     *                  just after the look-up found it.
     *
     * Without a history there are no positions. A value then lives for one lease, and must have been asked for after the session's last
     * reply about its key. */

    private final @Nullable V value;

    // A copy of the ReuseTerms, which saves each hit a memory access. A placeholder has no period.
    private final @Nullable TrackingPeriod period;
    private final ReuseTerms.@Nullable Seen seen;
    private final long leaseNanos;
    private final long askedAt;
    private final long until;
    private final int slot;
    private final int moves;
    private final KeyBuckets bucket;

    Tracked(@Nullable V value, @Nullable ReuseTerms terms) {
        this.value = value;
        this.period = terms == null ? null : terms.period();
        this.seen = terms == null ? null : terms.seen();
        this.leaseNanos = terms == null ? 0 : terms.leaseNanos();
        this.askedAt = terms == null ? 0 : terms.askedAt();
        this.until = terms == null ? 0 : terms.until();
        this.slot = terms == null ? 0 : terms.slot();
        this.moves = terms == null ? 0 : terms.moves();
        this.bucket = terms == null ? KeyBuckets.ALL : terms.bucket();
    }

    /** Stands for a value that is being read. */
    static <V> Tracked<V> placeholder() {
        return new Tracked<>(null, null);
    }

    /** The value; null if the key did not exist. */
    public @Nullable V value() {
        return value;
    }

    /** The replication ID of the primary that gave the value and invalidates it; null once the value must not be returned, and if the
     * endpoint shows none. */
    public @Nullable String history() {
        TrackingPeriod.Report latest = period == null ? null : period.latest();
        Position position = latest == null ? null : latest.position();
        return position == null ? null : position.history();
    }

    /**
     * Whether the cache may return the value now.
     *
     * @param now when the caller asked for the value
     * @param number the number of the latest report before the look-up
     * @param session a further session that must have seen nothing newer; null to check only the view's own
     */
    boolean holds(long now, long number, @Nullable Floors session) {
        if (period == null) {
            return false;
        }
        TrackingPeriod.Report latest = period.latest();
        if (latest == null || latest.number() > number) {
            return false;
        }

        if (latest.position() == null) {
            latest = TrackingPeriod.Report.withoutHistory(askedAt, number);
        }
        return now - until < 0
                && now - latest.askedAt() < leaseNanos
                && Objects.equals(latest.lineage(), period.shard.lineage())
                && period.shard.owns(slot, moves)
                && (seen == null || seen.isCoveredBy(latest, bucket))
                && (session == null || period.shard.isCovered(session, latest));
    }

    /** Whether the primary's latest report is older than the lease. */
    boolean isLapsed(long now) {
        TrackingPeriod.Report latest = period == null ? null : period.latest();
        return latest != null && latest.position() != null && now - latest.askedAt() >= leaseNanos;
    }
}
