package dev.lockstep.readthrough.internal.follow.plan;

import dev.lockstep.readthrough.FollowRule;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.follow.sql.QueryCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import dev.lockstep.readthrough.internal.follow.tokens.FollowerTokens;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Predicts the follower's tokens that an entry of one cache needs, and verifies that against the statements of its load. Thread-safe. */
public sealed interface Planner permits AutoPlanner, RulePlanner {

    /** Further methods share one plan. */
    int MAX_METHODS = 1_000;

    /**
     * The call of a cached method.
     *
     * @param method empty if the caller has not named one
     */
    record Call(String method, List<?> arguments) {
        public static final Call UNKNOWN = new Call("", List.of());
    }

    static Planner of(
            String cacheName,
            FollowedCache followed,
            CacheConfig<?> config,
            QueryCache queries,
            LongSupplier nanoClock) {
        return followed.isAuto()
                ? new AutoPlanner(cacheName, followed, config, queries, nanoClock)
                : new RulePlanner(followed, queries);
    }

    /**
     * Returns the keyspace with the predicted tokens of an entry.
     *
     * @param presumedRules those that the caller expects to name the entry's rows; null for all
     */
    Keyspace keyspaceFor(FollowerTokens.Entry entry, Call call, @Nullable List<FollowRule> presumedRules);

    /** What this process has learned about each method, for people. */
    Map<String, String> describe();
}
