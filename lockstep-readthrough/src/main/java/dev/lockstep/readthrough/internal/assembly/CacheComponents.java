package dev.lockstep.readthrough.internal.assembly;

import dev.lockstep.client.View;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.internal.protocol.GenerationPolicy;
import dev.lockstep.readthrough.internal.read.LoadExecutor;
import dev.lockstep.readthrough.internal.read.NearValues;
import dev.lockstep.readthrough.internal.read.ReadExecutor;
import dev.lockstep.readthrough.internal.read.Refreshes;
import dev.lockstep.readthrough.internal.redis.Keyspace;
import dev.lockstep.readthrough.internal.support.Warnings;
import dev.lockstep.readthrough.internal.write.Invalidator;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The components to which one {@code ReadThrough} delegates.
 *
 * @param namespaceNaming null if the cache has a loader, and so only one namespace
 * @param near null without a near cache
 * @param writer null if the cache is soon-equal
 */
public record CacheComponents<K, V>(
        Keyspace cells,
        @Nullable Function<Namespace, GenerationPolicy> namespaceNaming,
        ReadExecutor<K, V> reads,
        LoadExecutor<K, V> loads,
        Refreshes<K, V> refreshes,
        @Nullable NearValues<K, V> near,
        @Nullable Invalidator writer,
        View<String, String> redis,
        LongSupplier clock,
        Warnings warnings) {}
