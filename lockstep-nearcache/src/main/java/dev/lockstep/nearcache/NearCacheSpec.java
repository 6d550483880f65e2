package dev.lockstep.nearcache;

import dev.lockstep.topology.internal.Durations;
import java.time.Duration;

/**
 * How much a near cache keeps, and for how long without a reply from the primary. Immutable; each setter returns a new spec.
 *
 * <pre>{@code
 * NearCacheSpec.entries(100_000).maxAge(Duration.ofMinutes(1))
 * }</pre>
 */
public final class NearCacheSpec {

    private static final Duration MIN_LEASE = Duration.ofMillis(20);
    private static final Duration MAX_LEASE = Duration.ofMinutes(1);
    private static final Duration MIN_AGE = Duration.ofMillis(1);
    private static final Duration MAX_AGE = Duration.ofDays(1);

    private final long entries;
    private final Duration maxAge;
    private final Duration lease;

    private NearCacheSpec(long entries, Duration maxAge, Duration lease) {
        this.entries = entries;
        this.maxAge = maxAge;
        this.lease = lease;
    }

    /** A spec for at most this many keys, at least one. Eviction considers how often and how recently a key is read. */
    public static NearCacheSpec entries(long max) {
        if (max < 1) {
            throw new IllegalArgumentException("The near cache size must be at least 1 entry, but was " + max);
        }
        return new NearCacheSpec(max, Duration.ofMinutes(10), Duration.ofMillis(500));
    }

    /**
     * The maximum time for which a value is served after it was read, even if unchanged; never beyond the key's TTL. From 1 ms to a day.
     * Default: 10 minutes.
     */
    public NearCacheSpec maxAge(Duration age) {
        return new NearCacheSpec(entries, requireInRange("maxAge", age, MIN_AGE, MAX_AGE), lease);
    }

    /**
     * The maximum age of the primary's last heartbeat reply for a cache hit. It bounds how long another client's write can stay unseen if
     * the primary freezes or the network fails. Two heartbeats are sent per lease. From 20 ms to a minute, and capped by a view's staleness
     * bound. Default: 500 ms.
     */
    public NearCacheSpec lease(Duration time) {
        return new NearCacheSpec(entries, maxAge, requireInRange("lease", time, MIN_LEASE, MAX_LEASE));
    }

    private static Duration requireInRange(String name, Duration time, Duration min, Duration max) {
        if (time.compareTo(min) < 0 || time.compareTo(max) > 0) {
            throw new IllegalArgumentException("The near cache " + name + " must be between " + Durations.format(min)
                    + " and " + Durations.format(max) + ", but was " + Durations.format(time));
        }
        return time;
    }

    long entries() {
        return entries;
    }

    Duration maxAge() {
        return maxAge;
    }

    Duration lease() {
        return lease;
    }

    @Override
    public String toString() {
        return "NearCacheSpec[" + entries + " entries, maxAge " + maxAge + ", lease " + lease + "]";
    }
}
