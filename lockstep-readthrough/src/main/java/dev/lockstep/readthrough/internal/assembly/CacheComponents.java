package dev.lockstep.readthrough.internal.assembly;

import dev.lockstep.client.View;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.cache.read.LoadExecutor;
import dev.lockstep.readthrough.internal.cache.read.NearValues;
import dev.lockstep.readthrough.internal.cache.read.ReadExecutor;
import dev.lockstep.readthrough.internal.cache.read.Refreshes;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.write.Invalidator;
import dev.lockstep.readthrough.internal.follow.plan.Planner;
import dev.lockstep.readthrough.internal.follow.tokens.FollowedCache;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The components to which one {@code ReadThrough} cache delegates.
 *
 * @param keyspace builds the Redis keys of the default namespace
 * @param namespacePolicy for further key prefixes, such as those of tenants. Null if the cache has a loader, which allows none
 * @param followed null unless the cache follows the database's log
 * @param planner predicts the tables and rows on which a value depends; null unless the cache is followed
 * @param near the in-process cache; null if there is none
 * @param invalidator invalidates keys before a commit; null if keys are deleted after the commit
 * @param hasPrimary whether the topology shows a reachable primary for a slot
 */
public record CacheComponents<K, V>(
        Keyspace keyspace,
        @Nullable GenerationPolicy namespacePolicy,
        @Nullable FollowedCache followed,
        @Nullable Planner planner,
        ReadExecutor<K, V> reads,
        LoadExecutor<K, V> loads,
        Refreshes<K, V> refreshes,
        @Nullable NearValues<K, V> near,
        @Nullable Invalidator invalidator,
        View<String, String> redis,
        IntPredicate hasPrimary,
        LongSupplier nanoClock,
        Warnings warnings) {}
