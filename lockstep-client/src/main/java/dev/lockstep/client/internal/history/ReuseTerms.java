package dev.lockstep.client.internal.history;

import org.jspecify.annotations.Nullable;

/**
 * The conditions under which a near cache may return a value again.
 *
 * @param period in which the value was read
 * @param askedAt when the client asked for the value
 * @param until when the value expires, by the client's clock
 * @param slot of the key; -1 without a Redis Cluster
 * @param moves how many times the slot had moved when the client asked for the value
 * @param bucket of the key in the session's floor
 * @param leaseNanos how old the primary's latest report may be
 * @param seen what that report must include; null if the view promises no more than the lease
 */
public record ReuseTerms(
        TrackingPeriod period,
        long askedAt,
        long until,
        int slot,
        int moves,
        KeyBuckets bucket,
        long leaseNanos,
        @Nullable Seen seen) {

    /** What a session has seen of a shard. */
    public interface Seen {
        /** Whether the report includes everything that the session has seen of the bucket's keys. */
        boolean isCoveredBy(TrackingPeriod.Report report, KeyBuckets bucket);
    }
}
