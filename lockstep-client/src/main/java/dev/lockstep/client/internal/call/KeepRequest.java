package dev.lockstep.client.internal.call;

import dev.lockstep.client.internal.history.Floor;
import dev.lockstep.client.internal.history.ReuseTerms;
import dev.lockstep.client.internal.history.TrackingPeriod;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A near cache's request to keep the value of one read. It travels with the call, and returns with the terms for reuse. */
public final class KeepRequest {

    private final long leaseNanos;
    private final long ageNanos;
    private @Nullable ReuseTerms terms;

    /** @param ageNanos how long the cache may return the value at most */
    public KeepRequest(long leaseNanos, long ageNanos) {
        this.leaseNanos = leaseNanos;
        this.ageNanos = ageNanos;
    }

    /**
     * Allows the cache to keep the value. Must come before the call ends.
     *
     * @param ttlMillis the key's time to live when the client asked; negative if the key does not expire
     */
    public void grant(
            Call call,
            Floor floor,
            TrackingPeriod period,
            int moves,
            long askedAt,
            long ttlMillis,
            boolean hasHistory) {
        long life = ttlMillis < 0 ? ageNanos : Math.min(ageNanos, TimeUnit.MILLISECONDS.toNanos(ttlMillis));
        if (!hasHistory) {
            life = Math.min(
                    life, leaseNanos); // a proxy may keep its connections through a failover, and lose what it tracked
        }
        boolean ofSession = call.policy.freshness().level() == Freshness.Level.SESSION;
        terms = new ReuseTerms(
                period, askedAt, askedAt + life, call.slot, moves, call.buckets, leaseNanos, ofSession ? floor : null);
    }

    /** Null if the value came over a connection that gets no invalidations. */
    @Nullable
    public ReuseTerms terms() {
        return terms;
    }
}
