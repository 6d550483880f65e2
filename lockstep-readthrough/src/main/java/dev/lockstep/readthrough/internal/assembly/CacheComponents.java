package dev.lockstep.readthrough.internal.assembly;

import dev.lockstep.client.View;
import dev.lockstep.readthrough.Namespace;
import dev.lockstep.readthrough.internal.protocol.Naming;
import dev.lockstep.readthrough.internal.read.Loads;
import dev.lockstep.readthrough.internal.read.NearValues;
import dev.lockstep.readthrough.internal.read.Reads;
import dev.lockstep.readthrough.internal.read.Refreshes;
import dev.lockstep.readthrough.internal.redis.Cells;
import dev.lockstep.readthrough.internal.support.Warnings;
import dev.lockstep.readthrough.internal.write.Writer;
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
        Cells cells,
        @Nullable Function<Namespace, Naming> namespaceNaming,
        Reads<K, V> reads,
        Loads<K, V> loads,
        Refreshes<K, V> refreshes,
        @Nullable NearValues<K, V> near,
        @Nullable Writer writer,
        View<String, String> redis,
        LongSupplier clock,
        Warnings warnings) {}
