package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.history.CacheValidity;
import dev.lockstep.client.internal.history.ReadFloor;
import dev.lockstep.client.internal.history.TrackingPeriod;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A near cache's request to cache the result of one read. It is attached to the call, and granted if the read runs on a connection with
 * {@code CLIENT TRACKING}.
 */
public final class CacheFillRequest {

    private final long leaseNanos;
    private final long maxAgeNanos;
    private @Nullable CacheValidity validity;

    /**
     * @param leaseNanos the maximum age of the primary's last heartbeat reply for a cache hit
     * @param maxAgeNanos the maximum age of the value
     */
    public CacheFillRequest(long leaseNanos, long maxAgeNanos) {
        this.leaseNanos = leaseNanos;
        this.maxAgeNanos = maxAgeNanos;
    }

    /**
     * Allows the value to be cached. Must be called before the call completes.
     *
     * @param floor what the call's session has seen of the shard
     * @param period the span of unbroken invalidation delivery in which the value was read
     * @param slotMoveCount how often the key's slot had changed its owner
     * @param ttlMillis the key's time to live at the request; negative if the key does not expire
     * @param hasReplicationInfo false for an endpoint that reports no replication ID, such as a proxy
     */
    public void grant(
            Call call,
            ReadFloor floor,
            TrackingPeriod period,
            int slotMoveCount,
            long requestedAtNanos,
            long ttlMillis,
            boolean hasReplicationInfo) {
        long lifetimeNanos =
                ttlMillis < 0 ? maxAgeNanos : Math.min(maxAgeNanos, TimeUnit.MILLISECONDS.toNanos(ttlMillis));
        if (!hasReplicationInfo) {
            lifetimeNanos = Math.min(
                    lifetimeNanos,
                    leaseNanos); // a proxy may keep its connections through a failover, and lose what it tracked
        }
        boolean sessionConsistency = call.policy.freshness().level() == Freshness.Level.SESSION;
        validity = new CacheValidity(
                period,
                requestedAtNanos,
                requestedAtNanos + lifetimeNanos,
                call.slot,
                slotMoveCount,
                call.buckets,
                leaseNanos,
                sessionConsistency ? floor : null);
    }

    /** Null if the value came over a connection that gets no invalidations. */
    @Nullable
    public CacheValidity validity() {
        return validity;
    }
}
