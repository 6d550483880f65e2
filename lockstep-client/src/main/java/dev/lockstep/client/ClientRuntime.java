package dev.lockstep.client;

import dev.lockstep.client.internal.path.ClientCore;
import dev.lockstep.client.internal.path.PubSubs;
import dev.lockstep.client.internal.route.PreferenceCheck;
import dev.lockstep.client.internal.route.ShardRoute;
import dev.lockstep.client.internal.runtime.Environment;
import dev.lockstep.client.internal.runtime.SystemScheduler;
import dev.lockstep.client.internal.runtime.TopologySource;
import dev.lockstep.client.lettuce.NodeClient;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.NetworkThreads;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyWatcher;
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

/** Starts and closes a client's threads, topology watcher and connections, and passes topology changes on to its routes. */
final class ClientRuntime {

    private static final Logger log = LoggerFactory.getLogger(Lockstep.class);

    private static final long IDLE_AFTER = TimeUnit.SECONDS.toNanos(30);

    /** A replica reports its offset at least once a second. */
    private static final long LAST_WAIT = TimeUnit.SECONDS.toNanos(2);

    private static final long DISCOVERY_NANOS = TimeUnit.SECONDS.toNanos(5);

    private static final long UNVERIFIED_POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    final TopologyWatcher watcher;
    final ClientCore core;
    final PubSubs pubSubs;

    private final @Nullable NetworkThreads ownThreads;
    private final NodeClient nodes;
    private final SystemScheduler scheduler = new SystemScheduler();
    /** The promises of which the log has said that they do not hold. */
    private final Set<Promise> reportedPromises = EnumSet.noneOf(Promise.class);

    private boolean endpointDetected;
    private boolean isolationLogged;
    /** The watcher starts first, and asks about the rest from its own thread. */
    private volatile boolean built;

    ClientRuntime(
            Deployment deployment,
            @Nullable ClientResources sharedResources,
            boolean awaitPrimary,
            Listeners listeners,
            Function<Environment, ClientCore> coreFactory) {
        ownThreads = sharedResources == null ? NetworkThreads.start() : null;
        ClientResources resources =
                ownThreads == null ? Objects.requireNonNull(sharedResources) : ownThreads.resources();
        TopologyWatcher opened = null;
        try {
            opened = TopologyWatcher.openForClient(deployment, resources, this::callsWait, this::isInUse);
            if (awaitPrimary) {
                opened.awaitPrimary();
            }
        } catch (RuntimeException e) {
            if (opened != null) {
                opened.close();
            }
            if (ownThreads != null) {
                ownThreads.close();
            }
            throw e;
        }
        watcher = opened;
        nodes = new NodeClient(resources, deployment.clientOptions());
        nodes.allowSlowHandshakes(deployment);
        Environment environment = new Environment(
                deployment,
                resources,
                scheduler,
                node -> nodes.connect(watcher.deployment().dataNode(node)),
                new TopologySource.Watched(watcher),
                listeners);
        core = coreFactory.apply(environment);
        pubSubs = new PubSubs(watcher.deployment(), resources, scheduler, core.routes);
        built = true;
        watcher.addListener((before, after) -> follow(after));
        follow(watcher.current());
        followReplicasUntilVerified();
        scheduler.later(DISCOVERY_NANOS, () -> core.routes.discovery.complete(false));
        scheduler.every(TimeUnit.SECONDS.toNanos(1), this::beat);
        scheduler.every(TimeUnit.SECONDS.toNanos(1), new PreferenceCheck(core.routes)::run);
        if (awaitPrimary) {
            awaitConnections(deployment.connectTimeout());
        }
    }

    /** So that {@code trouble()} is null after {@code connect()}. A shard without a primary is not waited for. */
    private void awaitConnections(Duration timeout) {
        long began = scheduler.now();
        while (core.routes.isConnecting()
                && scheduler.now() - began < timeout.toNanos()
                && !Thread.currentThread().isInterrupted()) {
            scheduler.await(new CompletableFuture<>(), TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    /** The watcher publishes nothing before it has verified a primary, but the replicas that it has found can answer reads. */
    private void followReplicasUntilVerified() {
        Topology seen = watcher.seen();
        if (seen.version() == 0 && watcher.deployment().mode() != Deployment.Mode.CLUSTER) {
            // While a server has not been asked, or calls itself a primary, this may be an ordinary start.
            if (seen.shards().stream().flatMap(Shard::nodes).allMatch(ClientRuntime::isNoPrimary)) {
                core.routes.followUnverified(seen);
            }
            scheduler.later(UNVERIFIED_POLL_NANOS, this::followReplicasUntilVerified);
        }
    }

    private static boolean isNoPrimary(Node node) {
        ReplicationInfo info = node.info();
        return node.isAsked() && (!node.reachable() || (info != null && info.role() == Role.REPLICA));
    }

    private void beat() {
        pubSubs.beat();
        core.routes.all().forEach(ShardRoute::beat);
    }

    private boolean callsWait() {
        return !built || core.deadlines.areOpen();
    }

    private boolean isInUse() {
        return !built
                || core.deadlines.wereOpenWithin(IDLE_AFTER)
                || !core.routes.trackers.isEmpty()
                || !pubSubs.isEmpty();
    }

    private void follow(Topology topology) {
        if (topology.version() > 0) {
            adaptToEndpoint(topology);
            logIsolation();
            core.timeout.warnIfShorterThanFailover();
        }
        core.routes.follow(topology);
        pubSubs.follow();
    }

    @Nullable
    String isolation() {
        NodeAddress primary = watcher.isolatedPrimary();
        return primary == null
                ? null
                : "primary " + primary + " may have been replaced: neither a majority of the sentinels nor all of its"
                        + " replicas have confirmed it for down-after-milliseconds";
    }

    private synchronized void logIsolation() {
        String isolation = isolation();
        Deployment deployment = watcher.deployment();
        if (isolation != null && !isolationLogged) {
            log.warn(
                    "Shard {}: {}. Check the network and the sentinels. {}",
                    deployment.primaryName(),
                    isolation,
                    deployment.holdWhenIsolated()
                            ? "Calls are held meanwhile"
                            : "Meanwhile reads may be stale, and writes may get lost. To hold calls instead, set"
                                    + " lockstep.hold-when-isolated=true with Spring Boot, or else holdWhenIsolated=yes in the URI");
        } else if (isolation == null && isolationLogged) {
            log.info("Shard {} has a confirmed primary again", deployment.primaryName());
        }
        isolationLogged = isolation != null;
    }

    /** Adapts to the endpoint, and says once what it cannot promise. */
    private synchronized void adaptToEndpoint(Topology topology) {
        if (!endpointDetected && !watcher.deployment().isGreeted()) {
            nodes.setOptions(watcher.deployment().clientOptions());
            pubSubs.speak(watcher.deployment());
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
        nodes.close();
        core.deadlines.endAll("before Lockstep was closed");
        if (ownThreads != null) {
            ownThreads.close();
        }
    }

    private void awaitReplicas() {
        long began = scheduler.now();
        while (core.routes.all().stream().anyMatch(shard -> shard.losses.mayNeedRepair())) {
            if (scheduler.now() - began > LAST_WAIT || Thread.currentThread().isInterrupted()) {
                log.warn(
                        "Lockstep closes although a replica lacks some of its writes. If a failover loses them, nobody deletes"
                                + " their keys, and old values stay until they expire");
                return;
            }
            LockSupport.parkNanos(LAST_WAIT / 200);
        }
    }
}
