package dev.lockstep.topology;

import dev.lockstep.topology.internal.NameResolver;
import dev.lockstep.topology.internal.StallAwareTimeout;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.Dialer;
import dev.lockstep.topology.internal.decide.WatcherPurpose;
import dev.lockstep.topology.internal.observe.Diagnosis;
import dev.lockstep.topology.internal.observe.TopologyMonitor;
import dev.lockstep.topology.internal.observe.TopologyTracker;
import dev.lockstep.topology.internal.observe.WatcherLoop;
import dev.lockstep.topology.internal.probe.ClientPollSchedule;
import dev.lockstep.topology.internal.probe.NodeAliases;
import dev.lockstep.topology.internal.probe.PollSchedule;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.WeakInterner;
import dev.lockstep.topology.internal.switchover.AdminConnections;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.resource.ClientResources;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a {@link Topology} up to date, so that callers find the current primaries after a failover. It polls sentinels and data nodes,
 * decides on the slots' owners and the primaries, and publishes the result. Discovery starts at the seeds (the configured addresses). A
 * primary is <em>verified</em> once the node itself has reported that role.
 *
 * <p>Thread-safe. One daemon thread owns all state. It never blocks on a server, so a frozen server does not delay the replies of the
 * others.
 */
public final class TopologyWatcher implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);

    private final Deployment deployment;
    private final PollSchedule schedule;
    private final LongSupplier nanoClock;
    private final AsyncClient client;
    /** A separate client, because sentinels may need other TLS certificates than data nodes. */
    private final AsyncClient sentinelClient;

    /** Which replication ID descends from which, through failovers. */
    private final HistoryGraph histories = new HistoryGraph();

    private final NodeAliases aliases = new NodeAliases();
    /** Connects to data nodes, and adapts the settings if the endpoint turns out to be a proxy or a cluster. */
    private final Dialer dialer;
    /** Does the polling and deciding. This class adds the thread, the Lettuce clients and the waiting at startup. */
    private final TopologyTracker tracker;
    /** This watcher's handle on its event loop: an executor for the watcher's thread. */
    private final WatcherLoop.Registration registration;
    /** Null if this watcher shares the event loop of a {@link TopologyMonitor} with other watchers. */
    private final @Nullable WatcherLoop ownLoop;

    private final List<TopologyListener> listeners = new CopyOnWriteArrayList<>();
    /** The first verified topology. Unlike {@link #firstTopology}, it fails permanently once a wait has timed out. */
    private final CompletableFuture<Topology> startupResult = new CompletableFuture<>();

    private final CompletableFuture<Topology> firstTopology = new CompletableFuture<>();

    private volatile Message problem = Message.EMPTY;
    private volatile @Nullable TopologyException discoveryFailure;
    private volatile boolean closed;

    /**
     * @param sharedLoop the loop of a {@link TopologyMonitor}; null to run on a dedicated thread
     */
    private TopologyWatcher(
            Deployment deployment,
            ClientResources resources,
            LongSupplier nanoClock,
            PollSchedule schedule,
            WatcherPurpose purpose,
            @Nullable WatcherLoop sharedLoop) {
        boolean isStrict = purpose == WatcherPurpose.JOB;
        this.schedule = schedule;
        this.deployment = deployment;
        this.nanoClock = nanoClock;
        deployment.seeds().forEach(NameResolver::requireLookup);
        this.client = new AsyncClient(resources);
        this.dialer = new Dialer(
                isStrict ? deployment : deployment.withoutDefaultUser(),
                client,
                /* detectProxy= */ !isStrict && deployment.mode() == Deployment.Mode.STANDALONE,
                Deployment::asCluster,
                Deployment::withoutHandshake);
        this.sentinelClient = new AsyncClient(resources);
        sentinelClient.setOptions(deployment.sentinelOptions());
        sentinelClient.applyTimeouts(deployment);
        WatcherLoop loop = sharedLoop == null ? new WatcherLoop(Duration.ZERO) : sharedLoop;
        this.ownLoop = sharedLoop == null ? loop : null;
        this.registration = loop.register(this::runCycle, startupResult::completeExceptionally);
        ProbeContext context = new ProbeContext(
                deployment,
                dialer,
                client,
                sentinelClient,
                registration,
                nanoClock,
                histories,
                aliases,
                new WeakInterner(),
                schedule,
                purpose,
                deployment.isFirstSeedWriter());
        this.tracker = new TopologyTracker(context, new Publisher());
    }

    private TopologyWatcher start() {
        LOG.debug("Watching {}", deployment);
        registration.activate();
        if (ownLoop != null) {
            ownLoop.start();
        }
        return this;
    }

    /**
     * Watches a deployment; returns once its primary is verified. As {@link #open(Deployment, ClientResources,
     * LongSupplier)} by the system's clock.
     */
    public static TopologyWatcher open(Deployment deployment, ClientResources resources) {
        return open(deployment, resources, System::nanoTime);
    }

    /**
     * Starts watching a deployment, and returns once its primary is verified. In a Redis Cluster that means every primary that is reachable
     * within the connect timeout; shards without one, and unowned slots, are published as such.
     *
     * <p>Transient failures are retried for the deployment's call timeout, since a failover may be in progress; see
     * {@link #awaitPrimary()}. Every node must report a replication ID, or else its role and its run ID.
     *
     * @param resources not owned; the caller shuts them down after this watcher
     * @param nanoClock a monotonic clock
     * @throws TopologyException if no primary is found, with each server's reply
     */
    public static TopologyWatcher open(Deployment deployment, ClientResources resources, LongSupplier nanoClock) {
        TopologyWatcher watcher =
                new TopologyWatcher(deployment, resources, nanoClock, PollSchedule.ROUTING, WatcherPurpose.JOB, null);
        boolean opened = false;
        try {
            watcher.start().awaitPrimary();
            opened = true;
            return watcher;
        } finally {
            if (!opened) {
                watcher.close();
            }
        }
    }

    /**
     * Starts watching without waiting for the deployment to be available. Until a primary is verified, {@link #current} has no primary, and
     * {@link #problem} says why.
     *
     * <p>This watcher is lenient: a node may report no replication ID, and a standalone address may lead to a Redis Cluster.
     * {@link Topology#unkeptPromises()} lists the client guarantees that then do not hold, and {@link #deployment()} has the detected mode.
     */
    public static TopologyWatcher openLater(Deployment deployment, ClientResources resources) {
        return new TopologyWatcher(
                        deployment, resources, System::nanoTime, PollSchedule.ROUTING, WatcherPurpose.OBSERVER, null)
                .start();
    }

    /**
     * As {@link #openLater}, for a client process that may be one of hundreds. It polls less often, and is rate-limited in an outage. It
     * has no primary while the seeds are split evenly between two deployments. Both suppliers must be fast and thread-safe.
     *
     * @param hasWaitingCalls whether the process has calls that wait
     * @param inUse whether it has made calls lately, or relies on the topology in another way
     */
    public static TopologyWatcher openForClient(
            Deployment deployment, ClientResources resources, BooleanSupplier hasWaitingCalls, BooleanSupplier inUse) {
        return openForCalls(deployment, resources, hasWaitingCalls, inUse, WatcherPurpose.CLIENT);
    }

    /**
     * <b>Internal:</b> As {@link #openForClient}, but it needs a primary, and the permission for {@code INFO}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static TopologyWatcher openForProxy(
            Deployment deployment, ClientResources resources, BooleanSupplier hasClients) {
        return openForCalls(deployment, resources, hasClients, () -> true, WatcherPurpose.PROXY);
    }

    private static TopologyWatcher openForCalls(
            Deployment deployment,
            ClientResources resources,
            BooleanSupplier hasWaitingCalls,
            BooleanSupplier inUse,
            WatcherPurpose purpose) {
        PollSchedule schedule = new ClientPollSchedule(
                deployment, deployment.hasHeartbeat(), hasWaitingCalls, inUse, System.nanoTime());
        return new TopologyWatcher(deployment, resources, System::nanoTime, schedule, purpose, null).start();
    }

    /**
     * <b>Internal:</b> Starts a watcher on a thread that it shares with others.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public static TopologyWatcher onSharedLoop(
            Deployment deployment, ClientResources resources, PollSchedule schedule, WatcherLoop loop) {
        return new TopologyWatcher(deployment, resources, System::nanoTime, schedule, WatcherPurpose.OBSERVER, loop)
                .start();
    }

    /** Why no primary has been verified yet, or why a client's watcher does not follow its address to another one; else empty. */
    public String problem() {
        return problem.toString();
    }

    /** Why no primary has been verified yet; null once one has, and before the first attempt. */
    public @Nullable TopologyException discoveryFailure() {
        return discoveryFailure;
    }

    /**
     * <b>Internal:</b> The translatable form of {@link #problem}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public Message problemMessage() {
        return problem;
    }

    /**
     * Waits until a primary has been verified, that is, has reported that role itself. Time in which this process stalls does not count: a
     * new JVM with a tenth of a core needs most of a minute to load its classes.
     *
     * @throws TopologyException if no primary is verified within the call timeout, with each server's reply
     */
    public void awaitPrimary() {
        awaitPrimary(StallAwareTimeout.MAX_STALL_NANOS);
    }

    /** Waits for the first primary. Unlike {@link #awaitPrimary()}, this can succeed after an earlier wait has timed out. */
    public void awaitTopology() {
        try {
            long timeoutNanos = TimeUnit.NANOSECONDS.convert(deployment.timeout());
            if (!closed
                    && StallAwareTimeout.await(
                            firstTopology, timeoutNanos, this::pingThreads, StallAwareTimeout.MAX_STALL_NANOS)) {
                return;
            }
        } catch (TimeoutException _) {
            // The exception below says what is known.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        if (!firstTopology.isDone()) {
            throw new TopologyException(TopologyException.Kind.NO_PRIMARY, problem);
        }
    }

    void awaitPrimary(long maxStallNanos) {
        try {
            // await returns false after a normal timeout, which excludes time in which this process was stalled. It
            // throws TimeoutException if a thread stays stalled for too long.
            if (!StallAwareTimeout.await(
                    startupResult,
                    TimeUnit.NANOSECONDS.convert(deployment.timeout()),
                    this::pingThreads,
                    maxStallNanos)) {
                registration.execute(() ->
                        startupResult.completeExceptionally(tracker.diagnosis().toException()));
            }
        } catch (TimeoutException _) {
            startupResult.completeExceptionally(new TopologyException(
                    TopologyException.Kind.UNREACHABLE,
                    Message.of(
                            "topology.discovery.stalled", deployment, TimeUnit.NANOSECONDS.toSeconds(maxStallNanos))));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new TopologyException(
                    TopologyException.Kind.UNREACHABLE, Message.of("topology.discovery.interrupted"));
        }
        Throwable failure = startupResult.handle((_, reason) -> reason).join();
        if (failure instanceof LinkageError) {
            throw new IllegalStateException(
                    "The versions of Lettuce and Netty on the class path are incompatible (" + failure
                            + "). Lockstep requires Lettuce 6.6 or later, with the Netty version that Lettuce depends on",
                    failure);
        }
        if (failure instanceof TopologyException known) {
            throw new TopologyException(known.kind(), known.causes(), Message.from(known));
        }
    }

    /** Completes when each thread of this watcher has run a task, which shows that none is stalled. */
    private CompletableFuture<?> pingThreads() {
        return CompletableFuture.allOf(
                CompletableFuture.runAsync(() -> {}, registration),
                client.pingEventLoops(),
                sentinelClient.pingEventLoops());
    }

    /** The latest topology, offsets included. */
    public Topology current() {
        return tracker.current();
    }

    /** As {@link #current}, but also useful before any primary is verified: the result then lists every node polled so far as a replica. */
    public Topology seen() {
        return tracker.currentOrUnverified();
    }

    /**
     * Opens a separate connection to a data node, for the caller's own commands. The connection does not support {@code sync()}. The caller
     * closes it; closing this watcher also does.
     */
    public CompletionStage<StatefulRedisConnection<String, String>> connect(NodeAddress node) {
        return dialer.connect(node);
    }

    /** As {@link #connect}, to a sentinel. */
    public CompletionStage<StatefulRedisConnection<String, String>> connectToSentinel(NodeAddress sentinel) {
        return sentinelClient.connectAsync(StringCodec.UTF8, deployment.sentinelNode(sentinel));
    }

    /** The ancestry of the replication IDs seen so far, which the watcher keeps up to date. */
    public HistoryGraph histories() {
        return histories;
    }

    /** Every known sentinel and its last answer, ordered by address; empty without sentinels. */
    public List<SentinelView> sentinels() {
        return tracker.sentinels();
    }

    /**
     * The addresses at which a sentinel or a cluster node of another deployment answers, in order; usually none. They are part of neither
     * the topology nor {@link #sentinels()}.
     */
    public List<NodeAddress> strayAddresses() {
        return tracker.strayAddresses();
    }

    /**
     * Fails if an address of the URI leads to another deployment. Call it after {@link #awaitPrimary()}, and before a change that cannot
     * be undone: even most of the addresses can be the stale ones.
     *
     * @throws TopologyException with the addresses of each deployment
     */
    public void requireOneDeployment() {
        List<NodeAddress> straySeeds =
                strayAddresses().stream().filter(deployment.seeds()::contains).toList();
        if (!straySeeds.isEmpty()) {
            throw Diagnosis.ambiguous(deployment, straySeeds);
        }
    }

    /**
     * How long a failover is expected to take; null if unknown, as always in standalone mode. In a Redis Cluster only a
     * {@linkplain #openForClient client's watcher} reads it, with {@code CONFIG GET} once per connection.
     */
    public @Nullable FailoverTiming failoverTiming() {
        return tracker.failoverTiming();
    }

    /**
     * The primary of a Sentinel group, if neither the sentinels nor its replicas have confirmed it for {@code down-after-milliseconds}; else
     * null. It may have been replaced beyond a network partition. Each change comes with a new version of the topology.
     */
    public @Nullable NodeAddress isolatedPrimary() {
        return tracker.isolatedPrimary();
    }

    /**
     * <b>Internal:</b> Whether a client's address leads only to replicas, and no failover is about to change that.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public boolean expectsNoPrimary() {
        return tracker.expectsNoPrimary();
    }

    /** The canonical address that the topology uses for a node, given its IP address or a host name that it announces. */
    public NodeAddress known(NodeAddress address) {
        return aliases.canonical(address);
    }

    public void addListener(TopologyListener listener) {
        listeners.add(listener);
    }

    public void removeListener(TopologyListener listener) {
        listeners.remove(listener);
    }

    /**
     * Reports that a node may have failed or changed, so that it is polled at once, with its replicas if it is a primary. An unknown node,
     * such as the target of a cluster redirection, is polled to find out whether it belongs to the deployment. Cheap and thread-safe;
     * repeated calls for a node are coalesced until it is polled.
     *
     * @param reason for the log
     */
    public void suspect(NodeAddress node, String reason) {
        tracker.suspect(node, reason);
    }

    /**
     * Adds a starting point for discovery besides the seeds, unless a primary has been verified already. Thread-safe.
     *
     * @param server a sentinel or, without sentinels, a Redis Cluster node. The caller must be sure that it belongs to this deployment
     */
    public void bootstrapFrom(NodeAddress server) {
        tracker.bootstrapFrom(server);
    }

    /**
     * Reports a node's INFO that the caller has read. If it contradicts the topology, the watcher polls the node at once, rather than
     * trusting it. Cheap, from any thread.
     */
    public void learn(NodeAddress node, ReplicationInfo info) {
        tracker.onReplicationInfo(node, info);
    }

    /**
     * Reports which server a caller's new connection has reached, since DNS or a load balancer may lead it to another server than this
     * watcher's connection. Cheap, from any thread.
     *
     * @param expected whether it is the server that the topology has at this address
     * @param info that server's state; null if it reports no replication ID
     */
    public void landed(NodeAddress address, boolean expected, @Nullable ReplicationInfo info) {
        tracker.onNewConnection(address, expected, info);
    }

    /**
     * Whether the primary may be about to change: a caller has reported through {@link #landed} that a connection reached an unexpected
     * primary (the "rival"), and {@link #current} does not reflect that report yet.
     */
    public boolean isWeighingRival() {
        return tracker.hasUnpublishedPrimaryMismatch();
    }

    /** The longest pause, in nanoseconds, that a caller should make between two attempts to connect to a server that answers. */
    public long dialPause() {
        // The fully backed-off delay (unlimited attempts) that applies while calls are waiting.
        return schedule.dialDelayNanos(Integer.MAX_VALUE, true);
    }

    /**
     * The delay, in nanoseconds, to which a caller should back off when it polls a replica's offset to confirm a write, and that offset
     * does not advance.
     */
    public long questionPause() {
        return schedule.replicaQueryDelayNanos();
    }

    /**
     * The effective deployment, final from the first verified topology on. Its mode is CLUSTER if a standalone address has led to a
     * cluster, and its connection settings are adapted to the endpoint.
     */
    public Deployment deployment() {
        return dialer.deployment();
    }

    /**
     * <b>Internal:</b> New connections for administrative commands. They end with this watcher at the latest.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag")
    public AdminConnections adminConnections(@Nullable String clientName) {
        return new AdminConnections(dialer, client, sentinelClient, clientName);
    }

    LongSupplier nanoClock() {
        return nanoClock;
    }

    /** Passes on what {@link #tracker} publishes. */
    private final class Publisher implements TopologyTracker.Listener {
        @Override
        public void onUnverified(Diagnosis diagnosis) {
            TopologyException reason = diagnosis.toException();
            problem = Message.from(reason);
            discoveryFailure = reason;
            if (!startupResult.isDone() && diagnosis.isPermanentFailure()) {
                startupResult.completeExceptionally(reason);
            }
        }

        @Override
        public void onVerified(Topology before, Topology after) {
            discoveryFailure = null;
            String refusal = tracker.refusal();
            problem = refusal.isEmpty() ? Message.EMPTY : Message.verbatim(refusal);
            if (after.version() != before.version()) {
                LOG.debug("{}", after);
                for (TopologyListener listener : listeners) {
                    try {
                        listener.onTopology(before, after);
                    } catch (RuntimeException e) {
                        LOG.warn("A topology listener failed", e);
                    }
                }
            }
            startupResult.complete(after);
            firstTopology.complete(after);
        }
    }

    private long runCycle(boolean hasEvents) {
        return tracker.runCycle(hasEvents);
    }

    /** Ends the observation: afterwards no thread or connection of it is left. {@link #current()} stays as it was. */
    @Override
    public void close() {
        if (!closed) {
            closed = true;
            LOG.debug("Stopped watching {}", deployment);
            registration.cancel();
            if (ownLoop != null) {
                ownLoop.close();
            }
            startupResult.completeExceptionally(
                    new TopologyException(TopologyException.Kind.UNREACHABLE, Message.of("topology.discovery.closed")));
            CompletableFuture.allOf(
                            client.shutdownAsync(0, 0, TimeUnit.MILLISECONDS),
                            sentinelClient.shutdownAsync(0, 0, TimeUnit.MILLISECONDS))
                    .orTimeout(2, TimeUnit.SECONDS)
                    .exceptionally(_ -> null)
                    .join();
        }
    }
}
