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
 * @param patienceNanos how long a read waits for another caller's load of the same key
 * @param aheadMillis how long before its expiry a value is refreshed; 0 for never
 * @param replicas whether loads may run on a database replica; null if not set
 * @param following null unless the cache follows the database's log
 * @param near null without a near cache
 */
public record CacheConfig<V>(
        ValueCodec<V> codec,
        Agreement agreement,
        long expiryMillis,
        long absenceMillis,
        long longestLoadMillis,
        long patienceNanos,
        long aheadMillis,
        boolean mayBypass,
        @Nullable Boolean replicas,
        @Nullable Following following,
        @Nullable NearSpec near) {

    private static final Duration CLAIM = Duration.ofSeconds(5);

    /** The size and the lease of the near cache. */
    public record NearSpec(long entries, Duration lease) {}

    /** Which tables the cache follows, and for how long it may show an old value. */
    public record Following(List<Rule> rules, Duration bound) {}

    /** How long a claim lasts unless it is renewed. */
    public long claimMillis() {
        return Math.min(longestLoadMillis, CLAIM.toMillis());
    }
}
