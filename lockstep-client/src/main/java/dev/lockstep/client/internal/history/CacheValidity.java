package dev.lockstep.client.internal.history;

import org.jspecify.annotations.Nullable;

/**
 * The conditions under which a near cache may serve a value. They are checked against the primary's latest report: its reply to a
 * heartbeat, which carries its replication position.
 *
 * @param period the span of unbroken invalidation delivery in which the value was read; the value ends with it
 * @param requestedAtNanos when the client requested the value
 * @param expiresAtNanos when the value expires, by the client's clock
 * @param slot the key's hash slot; negative without a Redis Cluster
 * @param slotMoveCount how often the slot had changed its owner at the request
 * @param bucket the hash bucket under which the session tracks the key
 * @param leaseNanos the maximum age of the latest report
 * @param sessionFloor what that report must include; null without session consistency
 */
public record CacheValidity(
        TrackingPeriod period,
        long requestedAtNanos,
        long expiresAtNanos,
        int slot,
        int slotMoveCount,
        KeyBuckets bucket,
        long leaseNanos,
        @Nullable SessionProgress sessionFloor) {

    /** What a session has seen of a shard. */
    public interface SessionProgress {
        /** Whether the report includes everything that the session has seen of the bucket's keys. */
        boolean isCoveredBy(TrackingPeriod.Report report, KeyBuckets bucket);
    }
}
