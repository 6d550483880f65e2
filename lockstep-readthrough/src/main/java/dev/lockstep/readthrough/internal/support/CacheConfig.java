package dev.lockstep.readthrough.internal.support;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.log.Rule;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@code CacheSpec}, which documents them but has no getters.
 *
 * @param maxWaitNanos how long a read waits for another caller's load of the same key
 * @param refreshAheadMillis how long before its expiry a value is refreshed; 0 for never
 * @param replicas whether loads may run on a database replica; null if not set
 * @param followSpec null unless the cache follows the database's log
 * @param near null without a near cache
 */
public record CacheConfig<V>(
        ValueCodec<V> codec,
        Agreement agreement,
        long expiryMillis,
        long absenceMillis,
        long maxLoadMillis,
        long maxWaitNanos,
        long refreshAheadMillis,
        boolean mayBypass,
        @Nullable Boolean replicas,
        @Nullable FollowSpec followSpec,
        @Nullable NearSpec near) {

    private static final Duration MAX_CLAIM_TTL = Duration.ofSeconds(5);

    /** The size and the lease of the near cache. */
    public record NearSpec(long maxEntries, Duration lease) {}

    /** Which tables the cache follows, and for how long it may show an old value. */
    public record FollowSpec(List<Rule> rules, Duration bound) {}

    /** The TTL of a claim, the placeholder that a reader sets at a key while it loads. Slow loads renew it. */
    public long claimTtlMillis() {
        return Math.min(maxLoadMillis, MAX_CLAIM_TTL.toMillis());
    }
}
