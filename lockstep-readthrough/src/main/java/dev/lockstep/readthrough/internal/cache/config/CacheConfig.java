package dev.lockstep.readthrough.internal.cache.config;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.ValueCodec;
import dev.lockstep.readthrough.internal.follow.rule.Rule;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a {@code CacheSpec}, which documents them but has no getters.
 *
 * @param agreement the consistency level
 * @param absenceMillis how long to cache that a key has no value
 * @param maxWaitNanos how long a read waits for another caller's load of the same key
 * @param refreshAheadMillis how long before its expiry a value is refreshed; 0 for never
 * @param staleIfErrorNanos how long cached values are returned during an outage of the database; 0 for not at all
 * @param mayBypass whether keys for which the cache is slower than the database may bypass it
 * @param replicas whether loads may run on a database replica; null if not set
 * @param followSpec null unless the cache is invalidated from the database's change log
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
        long staleIfErrorNanos,
        boolean mayBypass,
        @Nullable Boolean replicas,
        @Nullable FollowSpec followSpec,
        @Nullable NearSpec near) {

    private static final Duration MAX_CLAIM_TTL = Duration.ofSeconds(5);

    public record NearSpec(long maxEntries, Duration lease) {}

    /**
     * Which tables the cache follows, and for how long it may show an old value.
     *
     * @param rules empty for {@code auto}
     */
    public record FollowSpec(List<Rule> rules, Duration bound) {
        public boolean isAuto() {
            return rules.isEmpty();
        }

        public String describeRules() {
            return isAuto() ? "auto" : rules.toString();
        }
    }

    /** Slow loads renew their claim. */
    public long claimTtlMillis() {
        return Math.min(maxLoadMillis, MAX_CLAIM_TTL.toMillis());
    }
}
