package dev.lockstep.client;

import dev.lockstep.client.internal.lettuce.NodeClient;
import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.PubSubConnections;
import dev.lockstep.client.internal.route.PreferenceCheck;
import dev.lockstep.client.internal.route.Readiness;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.SystemScheduler;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.IsolationAdvice;
import dev.lockstep.topology.internal.NetworkThreads;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The lifecycle of a {@link Lockstep} client. Starts and closes its threads, topology watcher and connections, and applies topology changes
 * to its routing table. A topology of version 0 means that no primary has been verified yet.
 */
final class ClientRuntime {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private static final long IDLE_AFTER_NANOS = TimeUnit.SECONDS.toNanos(30);

    /** How long closing waits for writes to reach the replicas. A replica reports its offset at least once a second. */
    private static final long CLOSE_WAIT_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final long DISCOVERY_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long UNVERIFIED_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    final TopologyWatcher watcher;
    final ClientCore core;

    final PubSubConnections pubSubs;

    private final @Nullable NetworkThreads ownThreads;
    private final NodeClient nodeClient;
    /** The same as {@code nodeClient}, unless that is set to RESP2. */
    private final NodeClient trackingClient;

    private final SystemScheduler scheduler = new SystemScheduler();
    /** The guarantees that have already been logged as unsupported by this deployment. */
    private final Set<Promise> reportedPromises = EnumSet.noneOf(Promise.class);

    private boolean endpointDetected;
    private boolean isolationLogged;
    /** False until the constructor has set all fields. The watcher starts earlier, and calls back from its own thread. */
    private volatile boolean initialized;

    ClientRuntime(
            Deployment deployment,
            @Nullable ClientResources sharedResources,
            ProtocolVersion protocol,
            boolean awaitPrimary,
            EventPublisher listeners,
            Function<Environment, ClientCore> coreFactory) {
        ownThreads = sharedResources == null ? NetworkThreads.start() : null;
        ClientResources resources =
                ownThreads == null ? Objects.requireNonNull(sharedResources) : ownThreads.resources();
        TopologyWatcher newWatcher = null;
        try {
            newWatcher = TopologyWatcher.openForClient(deployment, resources, this::hasPendingCalls, this::isInUse);
            if (awaitPrimary) {
                newWatcher.awaitPrimary();
            }
        } catch (RuntimeException e) {
            if (newWatcher != null) {
                newWatcher.close();
            }
            if (ownThreads != null) {
                ownThreads.close();
            }
            throw e;
        }
        watcher = newWatcher;
        ClientOptions options = deployment.clientOptions();
        trackingClient = new NodeClient(resources, options);
        trackingClient.applyTimeouts(deployment);
        // Without a version in the options, Lettuce falls back to RESP2 by itself.
        if (protocol == ProtocolVersion.RESP2) {
            nodeClient = new NodeClient(
                    resources, options.mutate().protocolVersion(protocol).build());
            nodeClient.applyTimeouts(deployment);
        } else {
            nodeClient = trackingClient;
        }
        Environment environment = new Environment(
                deployment,
                resources,
                scheduler,
                node -> nodeClient.connect(watcher.deployment().dataNode(node)),
                node -> trackingClient.connect(watcher.deployment().dataNode(node)),
                new TopologySource.WatcherAdapter(watcher),
                listeners);
        core = coreFactory.apply(environment);
        pubSubs = new PubSubConnections(watcher.deployment(), resources, core);
        initialized = true;
        watcher.addListener((_, after) -> onTopologyChanged(after));
        onTopologyChanged(watcher.current());
        useReplicasUntilPrimaryVerified();
        // Commands that go to every shard, such as DBSIZE, wait until the shards are discovered. This timer limits
        // that wait.
        scheduler.schedule(DISCOVERY_TIMEOUT_NANOS, () -> core.routes.discovery.complete(false));
        scheduler.scheduleRepeating(TimeUnit.SECONDS.toNanos(1), this::tick);
        scheduler.scheduleRepeating(TimeUnit.SECONDS.toNanos(1), new PreferenceCheck(core.routes)::run);
        if (awaitPrimary) {
            awaitConnections(deployment.connectTimeout());
        }
    }

    /** Waits for the initial connections, so that a health check passes right after connecting. Skips shards without a primary. */
    private void awaitConnections(Duration timeout) {
        long startNanos = scheduler.nowNanos();
        while (Readiness.isConnecting(core.routes)
                && scheduler.nowNanos() - startNanos < timeout.toNanos()
                && !Thread.currentThread().isInterrupted()) {
            // Sleeps for a millisecond on the scheduler's clock: this future never completes.
            scheduler.await(new CompletableFuture<>(), TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    /** The watcher publishes nothing before it has verified a primary, but the replicas that it has found can answer reads. */
    private void useReplicasUntilPrimaryVerified() {
        // seen() returns the latest probe results, whether or not the watcher has published them.
        Topology unverified = watcher.seen();
        if (unverified.version() == 0 && watcher.deployment().mode() != Deployment.Mode.CLUSTER) {
            // While a server is still unprobed, or reports the primary role, this may be an ordinary start.
            if (unverified.shards().stream().flatMap(Shard::nodes).allMatch(ClientRuntime::isDownOrReplica)) {
                core.routes.updateUnverified(unverified);
            }
            scheduler.schedule(UNVERIFIED_POLL_NANOS, this::useReplicasUntilPrimaryVerified);
        }
    }

    private static boolean isDownOrReplica(Node node) {
        ReplicationInfo info = node.info();
        return node.wasProbed() && (!node.reachable() || (info != null && info.role() == Role.REPLICA));
    }

    private void tick() {
        pubSubs.tick();
        core.routes.shards().forEach(ShardRoute::tick);
    }

    private boolean hasPendingCalls() {
        return !initialized || core.deadlines.hasPendingCalls();
    }

    private boolean isInUse() {
        return !initialized
                || core.deadlines.hadCallsWithin(IDLE_AFTER_NANOS)
                || !core.routes.nearCaches.isEmpty()
                || !pubSubs.isEmpty();
    }

    private void onTopologyChanged(Topology topology) {
        if (topology.version() > 0) {
            adaptToEndpoint(topology);
            logIsolation();
        }
        core.routes.update(topology);
        pubSubs.followPrimary();
    }

    /** Why the primary is isolated (it answers this client, but may have been replaced behind a network partition); null if it is not. */
    @Nullable
    String isolationReason() {
        NodeAddress primary = watcher.isolatedPrimary();
        return primary == null
                ? null
                : "primary " + primary
                        + " may have been replaced in a failover, because neither a majority of the sentinels nor all"
                        + " replicas have confirmed its role within down-after-milliseconds";
    }

    private synchronized void logIsolation() {
        String isolation = isolationReason();
        Deployment deployment = watcher.deployment();
        if (isolation != null && !isolationLogged) {
            log.warn(
                    "Shard {}: {}. Check the network and the sentinels. {}",
                    deployment.primaryName(),
                    isolation,
                    deployment.holdWhenIsolated()
                            ? "Calls are held until the primary is confirmed. " + IsolationAdvice.WAY_OUT
                            : "Meanwhile, reads may be stale and writes may be lost");
        } else if (isolation == null && isolationLogged) {
            log.info("Shard {} has a confirmed primary again", deployment.primaryName());
        }
        isolationLogged = isolation != null;
    }

    /** Switches to the options for a proxy that supports no handshake, if needed, and logs each unsupported guarantee once. */
    private synchronized void adaptToEndpoint(Topology topology) {
        if (!endpointDetected && !watcher.deployment().supportsHandshake()) {
            nodeClient.setOptions(watcher.deployment().clientOptions());
            trackingClient.setOptions(watcher.deployment().clientOptions());
            pubSubs.reconfigure(watcher.deployment());
        }
        endpointDetected = true;
        Map<Promise, String> unreported = new EnumMap<>(Promise.class);
        unreported.putAll(topology.unkeptPromises());
        unreported.keySet().removeAll(reportedPromises);
        if (reportedPromises.addAll(unreported.keySet())) {
            log.warn("{}: {}", watcher.deployment(), Promise.describe(unreported));
        }
    }

    void close() {
        if (core.routes.isClosed()) {
            return;
        }
        awaitReplicas();
        watcher.close();
        core.routes.close();
        pubSubs.close();
        scheduler.close();
        nodeClient.close();
        trackingClient.close();
        core.deadlines.abortAll("before Lockstep was closed");
        if (ownThreads != null) {
            ownThreads.close();
        }
    }

    /** Waits until the replicas have every write whose keys this client would have to delete (repair) if a failover lost the write. */
    private void awaitReplicas() {
        long startNanos = scheduler.nowNanos();
        while (core.routes.shards().stream().anyMatch(shard -> shard.lostWrites.mayNeedRepair())) {
            if (scheduler.nowNanos() - startNanos > CLOSE_WAIT_NANOS
                    || Thread.currentThread().isInterrupted()) {
                log.warn("Closing Lockstep while some writes are not yet on all replicas. If a failover loses those"
                        + " writes, Lockstep can no longer invalidate their keys, so stale values may remain until"
                        + " they expire");
                return;
            }
            LockSupport.parkNanos(CLOSE_WAIT_NANOS / 200);
        }
    }
}
