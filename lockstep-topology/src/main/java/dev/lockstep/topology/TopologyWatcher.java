package dev.lockstep.topology;

import dev.lockstep.topology.internal.Patience;
import dev.lockstep.topology.internal.connect.AsyncClient;
import dev.lockstep.topology.internal.connect.Dialer;
import dev.lockstep.topology.internal.observe.Diagnosis;
import dev.lockstep.topology.internal.observe.Observation;
import dev.lockstep.topology.internal.observe.WatcherLoop;
import dev.lockstep.topology.internal.probe.ClientPace;
import dev.lockstep.topology.internal.probe.NodeAliases;
import dev.lockstep.topology.internal.probe.Pace;
import dev.lockstep.topology.internal.probe.ProbeContext;
import dev.lockstep.topology.internal.probe.SharedValues;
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
 * The loop that keeps a {@link Topology} up to date: it polls sentinels and data nodes, decides on the slots' owners and the primaries,
 * and publishes the result.
 *
 * <p>Thread-safe. One daemon thread owns all state; it waits only for its own queue, never for a server, so that no
 * frozen server holds up what is learnt from the others.
 */
public final class TopologyWatcher implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(TopologyWatcher.class);

    private final Deployment deployment;
    private final Pace pace;
    private final LongSupplier clock;
    private final AsyncClient client;
    /** With options of its own, since sentinels may have other certificates. */
    private final AsyncClient sentinelClient;

    private final HistoryGraph histories = new HistoryGraph();
    private final NodeAliases names = new NodeAliases();
    private final Dialer dialer;
    private final Observation observation;
    private final WatcherLoop.Seat seat;
    /** Null if the loop is that of a {@link TopologyMonitor}. */
    private final @Nullable WatcherLoop ownLoop;

    private final List<TopologyListener> listeners = new CopyOnWriteArrayList<>();
    /** Fails for good once somebody has waited in vain. */
    private final CompletableFuture<Topology> first = new CompletableFuture<>();

    private final CompletableFuture<Topology> firstHoweverLate = new CompletableFuture<>();

    private volatile String problem = "";
    private volatile boolean closed;

    private TopologyWatcher(
            Deployment deployment,
            ClientResources resources,
            LongSupplier clock,
            Pace pace,
            boolean isStrict,
            @Nullable WatcherLoop shared) {
        this.pace = pace;
        this.deployment = deployment;
        this.clock = clock;
        this.client = new AsyncClient(resources);
        this.dialer = new Dialer(
                isStrict ? deployment : deployment.withoutDefaultUser(),
                client,
                !isStrict && deployment.mode() == Deployment.Mode.STANDALONE,
                Deployment::asCluster,
                Deployment::withoutGreeting);
        this.sentinelClient = new AsyncClient(resources);
        sentinelClient.setOptions(deployment.sentinelOptions());
        sentinelClient.allowSlowHandshakes(deployment);
        WatcherLoop loop = shared == null ? new WatcherLoop(Duration.ZERO) : shared;
        this.ownLoop = shared == null ? loop : null;
        this.seat = loop.seat(this::turn, first::completeExceptionally);
        ProbeContext context = new ProbeContext(
                deployment,
                dialer,
                client,
                sentinelClient,
                seat,
                clock,
                histories,
                names,
                new SharedValues(),
                pace,
                isStrict,
                deployment.firstSeedWrites());
        this.observation = new Observation(context, new Publisher());
    }

    private TopologyWatcher started() {
        LOG.debug("Watching {}", deployment);
        seat.begin();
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
     * Watches a deployment; returns once its primary is verified, in a Redis Cluster the primary of every shard that can be
     * reached within a connect timeout: shards without one and slots without a shard are published as such. Where trying
     * again can help, it is tried again for as long as a call may take: a failover may be under way. See
     * {@link #awaitPrimary()} for how that time is counted. Every node must show its replication history, or else its role and
     * its run ID.
     *
     * @param resources Lettuce's threads; stay the caller's to shut down, after this watcher
     * @param clock monotonic nanoseconds
     * @throws TopologyException if there is none, with what each server answered
     */
    public static TopologyWatcher open(Deployment deployment, ClientResources resources, LongSupplier clock) {
        TopologyWatcher watcher = new TopologyWatcher(deployment, resources, clock, Pace.ROUTING, true, null);
        boolean opened = false;
        try {
            watcher.started().awaitPrimary();
            opened = true;
            return watcher;
        } finally {
            if (!opened) {
                watcher.close();
            }
        }
    }

    /**
     * Watches a deployment that need not be there yet. Until its primary is verified, {@link #current} has none, and {@link
     * #problem} says why.
     *
     * <p>This watcher takes the endpoints as they are. A node may show no history, and a single server's address may lead to a Redis
     * Cluster: see {@link Topology#unkeptPromises()} and {@link #deployment()}.
     */
    public static TopologyWatcher openLater(Deployment deployment, ClientResources resources) {
        return new TopologyWatcher(deployment, resources, System::nanoTime, Pace.ROUTING, false, null).started();
    }

    /**
     * As {@link #openLater}, for a process that may be one of hundreds. It asks less often, and in an outage no more than its share.
     *
     * @param callsWait whether the process has calls that wait. Must be quick, and safe from any thread
     * @param inUse whether it has made calls lately, or relies on the topology in another way. Likewise
     */
    public static TopologyWatcher openForClient(
            Deployment deployment, ClientResources resources, BooleanSupplier callsWait, BooleanSupplier inUse) {
        Pace pace = new ClientPace(deployment, deployment.hasHeartbeat(), callsWait, inUse, System.nanoTime());
        return new TopologyWatcher(deployment, resources, System::nanoTime, pace, false, null).started();
    }

    static TopologyWatcher onSharedLoop(Deployment deployment, ClientResources resources, Pace pace, WatcherLoop loop) {
        return new TopologyWatcher(deployment, resources, System::nanoTime, pace, false, loop).started();
    }

    /** Why no primary has ever been verified, for people; empty once one has. */
    public String problem() {
        return problem;
    }

    /**
     * Waits until there has been a verified primary. Time in which this process stalls does not count: a new JVM with a tenth of a
     * core needs most of a minute to load its classes.
     *
     * @throws TopologyException if there is none within the time that a call may take, with what each server answered
     */
    public void awaitPrimary() {
        awaitPrimary(Patience.LONGEST_STALL);
    }

    /** Waits for the first primary. Unlike {@link #awaitPrimary()}, this can succeed after an earlier wait has timed out. */
    public void awaitTopology() {
        try {
            long timeout = TimeUnit.NANOSECONDS.convert(deployment.timeout());
            if (!closed && Patience.await(firstHoweverLate, timeout, this::round, Patience.LONGEST_STALL)) {
                return;
            }
        } catch (TimeoutException e) {
            // The exception below says what is known.
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (!firstHoweverLate.isDone()) {
            throw new TopologyException(TopologyException.Kind.NO_PRIMARY, problem);
        }
    }

    void awaitPrimary(long longestStall) {
        try {
            if (!Patience.await(first, TimeUnit.NANOSECONDS.convert(deployment.timeout()), this::round, longestStall)) {
                seat.execute(() ->
                        first.completeExceptionally(observation.diagnosis().exception()));
            }
        } catch (TimeoutException e) {
            first.completeExceptionally(new TopologyException(
                    TopologyException.Kind.UNREACHABLE,
                    "No verified primary for " + deployment
                            + ". A thread of this process that reads the servers' answers"
                            + " has stood still for " + TimeUnit.NANOSECONDS.toSeconds(longestStall)
                            + " s. Give the process more processor time, and do not block Lettuce's threads"));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new TopologyException(TopologyException.Kind.UNREACHABLE, "Interrupted while connecting");
        }
        Throwable failure = first.handle((topology, why) -> why).join();
        if (failure instanceof LinkageError) {
            throw new IllegalStateException(
                    "The versions of Lettuce and Netty on the class path do not work together (" + failure
                            + "). Lockstep works with Lettuce 6.3 and later, and the Netty that each release of it asks for",
                    failure);
        }
        if (failure instanceof TopologyException known) {
            throw new TopologyException(known.kind(), String.valueOf(known.getMessage()), known.causes());
        }
    }

    /** A future that is done when each thread of this watcher has run a task. */
    private CompletableFuture<?> round() {
        return CompletableFuture.allOf(
                CompletableFuture.runAsync(() -> {}, seat), client.round(), sentinelClient.round());
    }

    /** The latest topology, offsets included. */
    public Topology current() {
        return observation.current();
    }

    /**
     * As {@link #current}, also before a primary was ever verified: then it has every node that was asked so far, all of them among the
     * replicas.
     */
    public Topology seen() {
        return observation.seen();
    }

    /**
     * Opens a connection to a data node, for facts that a topology lacks. It has no {@code sync()}; the caller closes it, or the end of
     * this watcher does.
     */
    public CompletionStage<StatefulRedisConnection<String, String>> connect(NodeAddress node) {
        return dialer.connect(node);
    }

    /** As {@link #connect}, to a sentinel. */
    public CompletionStage<StatefulRedisConnection<String, String>> connectToSentinel(NodeAddress sentinel) {
        return sentinelClient.connectAsync(StringCodec.UTF8, deployment.sentinelNode(sentinel));
    }

    /** How the histories seen so far descend from each other; grows by itself. */
    public HistoryGraph histories() {
        return histories;
    }

    /** Every known sentinel and its last answer, ordered by address; empty without sentinels. */
    public List<SentinelView> sentinels() {
        return observation.sentinels();
    }

    /**
     * How long a failover takes; null if the servers have not told. A single server's address never does. A Redis Cluster tells only a
     * {@linkplain #openForClient client's watcher} that may run {@code CONFIG GET}, once for each connection.
     */
    public @Nullable FailoverTiming failoverTiming() {
        return observation.failoverTiming();
    }

    /**
     * The primary of a Sentinel group, if neither the sentinels nor its replicas have confirmed it for {@code down-after-milliseconds}; else
     * null. It may have been replaced beyond a network partition. Each change comes with a new version of the topology.
     */
    public @Nullable NodeAddress isolatedPrimary() {
        return observation.isolatedPrimary();
    }

    /** The address that the topology uses for a node, given its IP address or a host name that it announces. */
    public NodeAddress known(NodeAddress named) {
        return names.known(named);
    }

    public void addListener(TopologyListener listener) {
        listeners.add(listener);
    }

    public void removeListener(TopologyListener listener) {
        listeners.remove(listener);
    }

    /**
     * Has a node probed at once, and its replicas too if it is a primary. A node that is not known yet, such as one that a
     * redirection of a Redis Cluster names, is asked whether it belongs to the deployment. Cheap, from any thread; repeated
     * calls for a node count as one until it is asked.
     *
     * @param why for the log
     */
    public void suspect(NodeAddress node, String why) {
        observation.suspect(node, why);
    }

    /**
     * Discovers the deployment from another server than its seeds, unless a primary has been verified already. From any thread.
     *
     * @param server one of the deployment's sentinels, or without sentinels a node of its Redis Cluster. The caller vouches for that
     */
    public void bootstrapFrom(NodeAddress server) {
        observation.bootstrapFrom(server);
    }

    /**
     * Takes a node's INFO that the caller has read. If it differs from the topology, the watcher probes the node at once, and does not
     * rely on this INFO. Cheap, from any thread.
     */
    public void learn(NodeAddress node, ReplicationInfo seen) {
        observation.learn(node, seen);
    }

    /**
     * Takes the outcome of a caller's new connection. An address may lead to another server than the one that this watcher talks to.
     * Cheap, from any thread.
     *
     * @param expected whether the connection has found the server that the topology has at this address
     * @param seen what it has found; null if that shows no history
     */
    public void landed(NodeAddress address, boolean expected, @Nullable ReplicationInfo seen) {
        observation.landed(address, expected, seen);
    }

    /** Whether a connection has {@link #landed} at another primary, and {@link #current} does not yet show what follows from that. */
    public boolean isWeighingRival() {
        return observation.isWeighingRival();
    }

    /** The longest pause, in nanoseconds, that a caller should make between two attempts to connect to a server that answers. */
    public long dialPause() {
        return pace.dialPause(Integer.MAX_VALUE, true);
    }

    /** The pause, in nanoseconds, that a caller should reach between two questions to a replica that does not advance. */
    public long questionPause() {
        return pace.questionPause();
    }

    /**
     * The deployment as it has turned out, which is final from the first verified topology on. Its mode is CLUSTER if a single server's
     * address has led to one, and its settings for connections are those that the endpoint takes.
     */
    public Deployment deployment() {
        return dialer.deployment();
    }

    /** New connections for administrative commands. They use this watcher's clients, and so end with it at the latest. */
    AdminConnections adminConnections(@Nullable String clientName) {
        return new AdminConnections(dialer, client, sentinelClient, clientName);
    }

    LongSupplier clock() {
        return clock;
    }

    /** Passes on what {@link #observation} publishes. */
    private final class Publisher implements Observation.Results {
        @Override
        public void unverified(Diagnosis diagnosis) {
            TopologyException why = diagnosis.exception();
            problem = String.valueOf(why.getMessage());
            if (!first.isDone() && diagnosis.hopeless()) {
                first.completeExceptionally(why);
            }
        }

        @Override
        public void verified(Topology before, Topology after) {
            problem = "";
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
            first.complete(after);
            firstHoweverLate.complete(after);
        }
    }

    private long turn(boolean news) {
        return observation.turn(news);
    }

    /** Ends the observation: afterwards no thread or connection of it is left. {@link #current()} stays as it was. */
    @Override
    public void close() {
        if (!closed) {
            closed = true;
            LOG.debug("Stopped watching {}", deployment);
            seat.leave();
            if (ownLoop != null) {
                ownLoop.close();
            }
            first.completeExceptionally(
                    new TopologyException(TopologyException.Kind.UNREACHABLE, "Closed while connecting"));
            CompletableFuture.allOf(
                            client.shutdownAsync(0, 0, TimeUnit.MILLISECONDS),
                            sentinelClient.shutdownAsync(0, 0, TimeUnit.MILLISECONDS))
                    .orTimeout(2, TimeUnit.SECONDS)
                    .exceptionally(e -> null)
                    .join();
        }
    }
}
