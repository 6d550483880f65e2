package dev.lockstep.client;

import dev.lockstep.client.internal.history.CacheValidity;
import dev.lockstep.client.internal.history.KeyBuckets;
import dev.lockstep.client.internal.history.SessionFloors;
import dev.lockstep.client.internal.history.TrackingPeriod;
import dev.lockstep.topology.Position;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An entry of a near (in-process) cache: a value with the conditions for its validity, or a placeholder for a value being read. Immutable.
 *
 * <p>{@link TrackedReads} stores these in a map that its user provides.
 *
 * @param <V> value type
 */
public final class Tracked<V> {
    /* Values and CLIENT TRACKING invalidations arrive on the same connection, on which the client also polls INFO replication (a "report").
     * Once a report shows position p, all invalidations up to p have arrived, so every remaining entry equals the primary's value at p. A
     * hit therefore checks:
     * - Lease: the report was requested within the lease time. A frozen or partitioned primary sends none.
     * - Session: everything that the session has seen (writes, other reads, tokens) is at or before p.
     * - Failover: the report has the current primary's lineage (its replication ID and ancestors).
     * - Migration: the slot has not moved since the read, not even away and back.
     * - Order: the report arrived before the lookup. Otherwise an invalidation that it covers may have removed the entry just after the
     * lookup found it.
     *
     * An endpoint without replication IDs has no positions. A value then lives for one lease, and must have been requested after the
     * session's last reply about its key. */

    private final @Nullable V value;

    // The span of unbroken invalidation delivery in which the value was read; null for a placeholder. This field and
    // those below are copied from CacheValidity, which saves each hit a memory access.
    private final @Nullable TrackingPeriod period;
    /** What the view's session has seen of the shard; null if the view does not need session consistency. */
    private final CacheValidity.@Nullable SessionProgress sessionFloor;

    /** The lease: for how long after the latest report was requested the value may be served. */
    private final long leaseNanos;

    private final long requestedAtNanos;
    private final long expiresAtNanos;
    private final int slot;
    /** How often the key's slot had changed its owner when the value was read. */
    private final int slotMoveCount;
    /** The hash bucket under which sessions track the key. */
    private final KeyBuckets bucket;

    Tracked(@Nullable V value, @Nullable CacheValidity validity) {
        this.value = value;
        this.period = validity == null ? null : validity.period();
        this.sessionFloor = validity == null ? null : validity.sessionFloor();
        this.leaseNanos = validity == null ? 0 : validity.leaseNanos();
        this.requestedAtNanos = validity == null ? 0 : validity.requestedAtNanos();
        this.expiresAtNanos = validity == null ? 0 : validity.expiresAtNanos();
        this.slot = validity == null ? 0 : validity.slot();
        this.slotMoveCount = validity == null ? 0 : validity.slotMoveCount();
        this.bucket = validity == null ? KeyBuckets.ALL : validity.bucket();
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
    public @Nullable String replicationId() {
        TrackingPeriod.Report latest = period == null ? null : period.latestReport();
        Position position = latest == null ? null : latest.position();
        return position == null ? null : position.replicationId();
    }

    /**
     * Whether the cache may return the value now.
     *
     * @param nowNanos when the caller requested the value
     * @param reportSequence the sequence number of the latest report before the lookup
     * @param session an additional session that must have seen nothing newer; null to check only the view's own
     */
    boolean isValid(long nowNanos, long reportSequence, @Nullable SessionFloors session) {
        if (period == null) {
            return false;
        }
        TrackingPeriod.Report latest = period.latestReport();
        if (latest == null || latest.sequence() > reportSequence) {
            return false;
        }

        if (latest.position() == null) {
            // The endpoint reports no replication ID, so the lease counts from the read of the value and is never
            // renewed.
            latest = TrackingPeriod.Report.withoutPosition(requestedAtNanos, reportSequence);
        }
        // The checks, in order: expiry, lease, failover, slot migration, the view's session, and the additional
        // session. If the last check passes, it also records that the additional session has seen the report's
        // position.
        return nowNanos - expiresAtNanos < 0
                && nowNanos - latest.requestedAtNanos() < leaseNanos
                && Objects.equals(latest.lineage(), period.shard.lineage())
                && period.shard.owns(slot, slotMoveCount)
                && (sessionFloor == null || sessionFloor.isCoveredBy(latest, bucket))
                && (session == null || period.shard.tryAdvanceSession(session, latest, bucket));
    }

    /** Whether the primary's latest report is older than the lease. */
    boolean isLeaseExpired(long nowNanos) {
        TrackingPeriod.Report latest = period == null ? null : period.latestReport();
        return latest != null && latest.position() != null && nowNanos - latest.requestedAtNanos() >= leaseNanos;
    }
}
