package dev.lockstep.client.internal.route;

import dev.lockstep.client.internal.link.LinkOpener;
import dev.lockstep.client.internal.near.NearCacheRegistry;
import dev.lockstep.client.internal.replica.ReplicaPreference;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.Limits;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * The settings and services that all shards of one client share.
 *
 * @param onNewPrimary runs whenever a shard has a new connection to its primary
 * @param whenResubscribed completes when a shard's Pub/Sub connections have followed that connection
 */
record RouteContext(
        Environment environment,
        Limits limits,
        ReplicaPreference replicaPreference,
        LinkOpener opener,
        NearCacheRegistry nearCaches,
        ScanCursors scanCursors,
        LoadedScripts scripts,
        Runnable onNewPrimary,
        Function<ShardRoute, CompletableFuture<?>> whenResubscribed) {}
