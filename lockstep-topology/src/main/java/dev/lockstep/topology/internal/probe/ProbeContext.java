package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.HistoryGraph;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.internal.StallAwareTimeout;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.Dialer;
import dev.lockstep.topology.internal.decide.WatcherPurpose;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The state that all probes of one topology watcher share.
 *
 * @param dialer opens connections to data nodes
 * @param client the Lettuce client for data nodes
 * @param sentinelClient the Lettuce client for sentinels
 * @param executor runs tasks on the watcher's thread, to which the probes are confined
 * @param nanoClock a monotonic clock
 * @param histories the ancestry of the replication IDs seen so far
 * @param aliases maps each address of a node to its canonical address
 * @param interner deduplicates the entries of slot maps
 * @param firstSeedWrites whether the first seed is the writer endpoint, and the others are reader endpoints
 */
public record ProbeContext(
        Deployment deployment,
        Dialer dialer,
        AsyncClient client,
        AsyncClient sentinelClient,
        Executor executor,
        LongSupplier nanoClock,
        HistoryGraph histories,
        NodeAliases aliases,
        WeakInterner interner,
        PollSchedule schedule,
        WatcherPurpose purpose,
        boolean firstSeedWrites) {

    /** Translates an address that servers announce, and resolves it to the node's canonical address. */
    NodeAddress toReachableAddress(NodeAddress announced) {
        return aliases.canonical(deployment.addressTranslation().apply(announced));
    }

    /** Runs a query on a new connection to a data node, within the connect timeout, and then closes that connection. */
    public <T> CompletableFuture<T> queryOnNewConnection(
            NodeAddress address, Function<RedisAsyncCommands<String, String>, CompletableFuture<T>> query) {
        return dialer.connect(address).thenCompose(connection -> {
            CompletableFuture<T> reply = query.apply(connection.async());
            StallAwareTimeout.start(
                    reply,
                    connectTimeoutNanos(),
                    StallAwareTimeout.schedulerOf(client.eventLoopOf(connection)),
                    () -> reply.completeExceptionally(new TimeoutException()));
            return reply.whenComplete((_, _) -> {
                var _ = connection.closeAsync();
            });
        });
    }

    long socketTimeoutNanos() {
        return deployment.socketTimeout().toNanos();
    }

    public long connectTimeoutNanos() {
        return deployment.connectTimeout().toNanos();
    }

    /** Whether a node is unusable unless it reports a replication ID, or else its role and run ID. */
    public boolean isStrict() {
        return purpose == WatcherPurpose.JOB;
    }

    public boolean isCluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    /** Switches the dialer to cluster mode and returns a matching context, after a standalone URI has led to a Redis Cluster. */
    public ProbeContext asCluster() {
        dialer.switchToClusterMode();
        return new ProbeContext(
                dialer.deployment(),
                dialer,
                client,
                sentinelClient,
                executor,
                nanoClock,
                histories,
                aliases,
                interner,
                schedule,
                purpose,
                firstSeedWrites);
    }

    /** The nanoseconds between two polls of a healthy data node. */
    public long healthyIntervalNanos() {
        return schedule.healthyIntervalNanos(deployment);
    }

    /** Whether the user has named this address in a single server's URI. */
    public boolean isSeed(@Nullable NodeAddress address) {
        return deployment.mode() == Deployment.Mode.STANDALONE
                && address != null
                && deployment.seeds().contains(address);
    }
}
