package dev.lockstep.sync.internal.transfer.server;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.Topology;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.NetworkThreads;
import dev.lockstep.topology.internal.ServerVersion;
import io.netty.channel.EventLoop;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives access to the servers of one deployment: tracks its topology, and opens connections to its nodes, on one event loop per core. A
 * {@link ServerLink} is an asynchronous connection, and a {@link ServerConnection} is a blocking wrapper around one. Thread-safe.
 */
public final class ServerAccess implements AutoCloseable {

    /** The name in {@code CLIENT LIST} of a connection that only runs checks. */
    public static final String PROBE_CLIENT_NAME = "lockstep-preflight";

    /** What {@code CLIENT LIST} shows for a connection that reads values of a source. */
    public static final String READER_CLIENT_NAME = "lockstep-source-reader";

    /** Each event loop costs a selector and buffers, and more than this would be idle. */
    private static final int MAX_LOOPS = 16;

    /** An action that reads something from one server. */
    @FunctionalInterface
    public interface Query<T> {
        T run(ServerConnection server) throws RetryLaterException, InterruptedException;
    }

    /** Where the topology comes from: a running watcher, or a fixed value for {@link #ofLost}. */
    private sealed interface TopologySource {
        Topology topology();
    }

    private record Watched(TopologyWatcher watcher) implements TopologySource {
        @Override
        public Topology topology() {
            return watcher.current();
        }
    }

    private record Lost(Topology topology) implements TopologySource {}

    private final Deployment deployment;
    private final TopologySource topologySource;
    private final DeadPrimaryDisconnector disconnector;
    private final EventLoops loops;
    /** Closes what this instance owns. Views share the watcher or the event loops, and leave those open. */
    private final Runnable closer;

    private ServerAccess(
            Deployment deployment,
            TopologySource topologySource,
            DeadPrimaryDisconnector disconnector,
            EventLoops loops,
            Runnable closer) {
        this.deployment = deployment;
        this.topologySource = topologySource;
        this.disconnector = disconnector;
        this.loops = loops;
        this.closer = closer;
    }

    /**
     * Discovers the topology. Timeouts that the user has not set are raised to suit distant servers.
     *
     * @param threads used for watching the topology; the caller closes them
     * @param threadName the name of the new event loops' threads
     * @throws TopologyException if the deployment cannot be reached, or one of its addresses leads to another deployment
     */
    public static ServerAccess open(Deployment deployment, NetworkThreads threads, String threadName) {
        TopologyWatcher watcher = TopologyWatcher.open(RoundTripTime.withWanTimeouts(deployment), threads.resources());
        try {
            watcher.requireOneDeployment();
        } catch (TopologyException e) {
            watcher.close();
            throw e;
        }
        if (deployment.mode() == Deployment.Mode.STANDALONE) {
            watcher.addListener(new OutdatedUriWarner(deployment.seeds()));
        }
        DeadPrimaryDisconnector disconnector = new DeadPrimaryDisconnector();
        watcher.addListener(disconnector);
        return onNewLoops(deployment, new Watched(watcher), disconnector, threadName, watcher::close);
    }

    /**
     * Stands for a source that is gone, so that its spool can still be applied. Its shards have no primaries, so nothing connects.
     *
     * @param versions the release of each shard's servers, by the shard's name
     */
    public static ServerAccess ofLost(Deployment.Mode mode, Map<String, String> versions) {
        // Only a cluster is copied differently. The reserved name resolves nowhere.
        Deployment deployment =
                Deployment.parse((mode == Deployment.Mode.CLUSTER ? "redis-cluster" : "redis") + "://source.invalid");
        List<Shard> shards = new ArrayList<>();
        versions.forEach((name, version) -> {
            // An unreachable replica, which only carries the version.
            Node lost = new Node(deployment.seeds().getFirst(), null, null, false, "lost", version, false);
            shards.add(new Shard(name, List.of(), 0, null, List.of(lost)));
        });
        TopologySource topologySource = new Lost(new Topology(0, shards));
        return onNewLoops(deployment, topologySource, new DeadPrimaryDisconnector(), "lockstep-source", () -> {});
    }

    /** Returns a view with the same topology but its own event loops, so that the two do not delay each other. The caller closes it. */
    public ServerAccess withOwnLoops(String threadName) {
        return onNewLoops(deployment, topologySource, disconnector, threadName, () -> {});
    }

    private static ServerAccess onNewLoops(
            Deployment deployment,
            TopologySource topologySource,
            DeadPrimaryDisconnector disconnector,
            String threadName,
            Runnable alsoClose) {
        EventLoops loops = new EventLoops(
                threadName, Math.min(MAX_LOOPS, Runtime.getRuntime().availableProcessors()));
        return new ServerAccess(deployment, topologySource, disconnector, loops, () -> {
            loops.close();
            alsoClose.run();
        });
    }

    /** Returns a view that uses the credentials, TLS settings and timeouts of {@code other}. It works until this instance is closed. */
    public ServerAccess withLoginOf(Deployment other) {
        return new ServerAccess(other, topologySource, disconnector, loops, () -> {});
    }

    public Deployment deployment() {
        return deployment;
    }

    /** Whether keys belong to slots. If not, all keys count as slot 0, and there may be several databases. */
    public boolean isSharded() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    public Topology topology() {
        return topologySource.topology();
    }

    /** The shards as they are now. Some may have no slots yet. */
    public List<Shard> shards() {
        return topology().shards();
    }

    /** The shards that own slots, in the order of their slots. */
    public List<Shard> shardsWithSlots() {
        return shards().stream().filter(shard -> !shard.slots().isEmpty()).toList();
    }

    /** Null if the deployment has no such shard any more. */
    public @Nullable Shard shard(String name) {
        return shards().stream()
                .filter(shard -> shard.name().equals(name))
                .findFirst()
                .orElse(null);
    }

    /** Null if there is no such shard, or it has no primary. */
    public @Nullable Node primaryOf(String shardName) {
        Shard shard = shard(shardName);
        return shard == null ? null : shard.primary();
    }

    /** The primaries and replicas of all shards. */
    public Stream<Node> nodes() {
        return shards().stream().flatMap(Shard::nodes);
    }

    /** Null unless the topology lists this node as a primary. */
    public @Nullable Shard shardOf(NodeAddress primary) {
        return shards().stream()
                .filter(shard ->
                        shard.primary() != null && shard.primary().address().equals(primary))
                .findFirst()
                .orElse(null);
    }

    /** The primaries of {@link #shardsWithSlots}. */
    public List<NodeAddress> primaries() throws RetryLaterException {
        List<NodeAddress> primaries = new ArrayList<>();
        for (Shard shard : shardsWithSlots()) {
            primaries.add(ShardNodes.primary(shard).address());
        }
        return primaries;
    }

    /** Whether a server of another deployment answers at this address. */
    public boolean isStray(NodeAddress address) {
        return topologySource instanceof Watched watched
                && watched.watcher.strayAddresses().contains(address);
    }

    /** Makes the topology check a node again. */
    public void suspect(NodeAddress node, String reason) {
        if (topologySource instanceof Watched watched) {
            watched.watcher.suspect(node, reason);
        }
    }

    /** How long the topology may list a node as reachable after its last reply. */
    public Duration detectionTime() {
        return deployment
                .heartbeat()
                .plus(RoundTripTime.withWanTimeouts(deployment).socketTimeout());
    }

    /** Closes the connections to the nodes that do not answer, so that nobody waits for their timeouts. */
    public void disconnectUnreachable() {
        nodes().filter(node -> !node.reachable())
                .forEach(node -> disconnector.close(node.address(), Message.of("sync.link.unreachable")));
    }

    /** Opens a short-lived connection to a node. */
    public ServerConnection probe(NodeAddress node) throws RetryLaterException, InterruptedException {
        return probe(node, deployment.timeout());
    }

    /** @param timeout for the connection, and for each reply */
    public ServerConnection probe(NodeAddress node, Duration timeout) throws RetryLaterException, InterruptedException {
        return new ServerConnection(await(openLink(node, PROBE_CLIENT_NAME, _ -> {}), node, timeout), timeout);
    }

    /** @throws RetryLaterException also if the shard has no primary at the moment */
    public ServerConnection probePrimary(Shard shard) throws RetryLaterException, InterruptedException {
        return probe(ShardNodes.primary(shard).address());
    }

    /** Asks these nodes one after another, each on a new connection. */
    public <T> List<T> queryEach(List<NodeAddress> nodes, Query<T> query)
            throws RetryLaterException, InterruptedException {
        List<T> answers = new ArrayList<>();
        for (NodeAddress node : nodes) {
            try (ServerConnection server = probe(node)) {
                answers.add(query.run(server));
            }
        }
        return answers;
    }

    /**
     * Opens a named connection. Unlike {@code probe}, it chooses PTTL or PEXPIRETIME for reading expiry times, by the node's version.
     *
     * @param name the client name in {@code CLIENT LIST}
     */
    public ServerConnection connect(Node node, String name, Duration timeout)
            throws RetryLaterException, InterruptedException {
        return connect(List.of(node), name, timeout).getFirst();
    }

    /** Connects to these nodes in parallel. If one connection fails, all are closed. */
    public List<ServerConnection> connect(List<Node> nodes, String name, Duration timeout)
            throws RetryLaterException, InterruptedException {
        List<CompletableFuture<ServerLink>> links = nodes.stream()
                .map(node -> openLink(node.address(), name, _ -> {}))
                .toList();
        List<ServerConnection> connections = new ArrayList<>();
        initializeAllOrClose(links, i -> {
            ServerLink link = await(links.get(i), nodes.get(i).address(), timeout);
            link.setExpiryQuery(ExpiryQuery.of(ServerVersion.parse(nodes.get(i).version())));
            connections.add(new ServerConnection(link, timeout));
        });
        return connections;
    }

    /** Waits until the link at an index has connected, and hands it to its user. */
    @FunctionalInterface
    public interface LinkInitializer {
        void initialize(int index) throws RetryLaterException, InterruptedException;
    }

    /** Initializes each link. If that fails for one, closes all, including those that connect later. */
    public static void initializeAllOrClose(List<CompletableFuture<ServerLink>> links, LinkInitializer initializer)
            throws RetryLaterException, InterruptedException {
        try {
            for (int i = 0; i < links.size(); i++) {
                initializer.initialize(i);
            }
        } catch (Throwable e) {
            links.forEach(link -> link.thenAccept(ServerLink::close));
            throw e;
        }
    }

    /**
     * Begins to connect, for a caller that reads the replies on the event loop. Two links may have different loops. See
     * {@link ServerLinkOpener#open}.
     */
    public CompletableFuture<ServerLink> openLink(NodeAddress node, String name, ServerLink.Listener listener) {
        CompletableFuture<ServerLink> link = opener().open(loops.forLink(), node, name, listener);
        var _ = link.thenAccept(disconnector::track);
        return link;
    }

    /**
     * Waits for a connection from {@code openLink}. A connection that succeeds after the timeout is closed.
     *
     * @throws RetryLaterException if connecting fails or times out
     */
    public static ServerLink await(CompletableFuture<ServerLink> link, NodeAddress node, Duration timeout)
            throws RetryLaterException, InterruptedException {
        boolean connected = false;
        try {
            ServerLink open = link.get(timeout.toNanos(), TimeUnit.NANOSECONDS);
            connected = true;
            return open;
        } catch (TimeoutException e) {
            throw new RetryLaterException(Message.of("sync.server.connect-timeout", node, timeout.toMillis()));
        } catch (ExecutionException e) {
            throw RetryLaterException.of(e);
        } finally {
            if (!connected) {
                link.thenAccept(ServerLink::close);
            }
        }
    }

    /** For a caller that runs on {@link #nextLoop a loop}, and reconnects there by itself. */
    public ServerLinkOpener opener() {
        return new ServerLinkOpener(RoundTripTime.withWanTimeouts(deployment));
    }

    /** Each loop in turn. */
    public EventLoop nextLoop() {
        return loops.next();
    }

    /** Also ends all connections. */
    @Override
    public void close() {
        closer.run();
    }
}
