package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.server.ChangeFeed;
import dev.lockstep.sync.internal.transfer.server.Primaries;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.transfer.server.ServerLinkOpener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.Shard;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.RedisException;
import io.lettuce.core.resource.ClientResources;
import io.netty.channel.EventLoopGroup;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The source or the target of a comparison. Routes keys to its primaries, caches one connection per server and database, and divides a
 * budget of reply bytes among concurrent reads. Thread-safe.
 */
public final class Side implements AutoCloseable {

    private record ConnectionKey(NodeAddress address, int database) {}

    /** The limit on the outstanding reply bytes of all reads. It bounds the servers' output buffers, and the names kept on the heap. */
    private static final long MAX_IN_FLIGHT_BYTES =
            Math.min(32 << 20, Runtime.getRuntime().maxMemory() / 8);

    private final String name;
    private final Deployment deployment;
    private final LongSupplier nanoClock;
    /** The event loops, which decode and hash every value. A loop's thread starts with its first connection. */
    private final EventLoopGroup loops;
    /** Null for a single replica that is read directly: it has neither shards nor failovers. */
    private final @Nullable TopologyWatcher watcher;

    private final Set<Integer> databases = ConcurrentHashMap.newKeySet();
    private final Primaries<ConnectionKey, ReadConnection> connections = new Primaries<>();
    private final Map<NodeAddress, CommandPermissions> permissions = new ConcurrentHashMap<>();
    private final AtomicInteger activeReads = new AtomicInteger();
    private boolean closed;

    private Side(String name, Deployment deployment, LongSupplier nanoClock, @Nullable TopologyWatcher watcher) {
        this.name = name;
        this.deployment = deployment;
        this.nanoClock = nanoClock;
        this.loops = ServerLinkOpener.loops(
                "lockstep-verify-" + name, Runtime.getRuntime().availableProcessors());
        this.watcher = watcher;
    }

    /**
     * Finds the primaries of a deployment; a single server is read from even if it is a replica.
     *
     * @param name source or target
     * @throws TopologyException if there are none
     */
    public static Side open(String name, Deployment given, ClientResources resources, LongSupplier nanoClock)
            throws InterruptedException {
        Deployment deployment = RoundTripTime.withWanTimeouts(given);
        try {
            return new Side(name, deployment, nanoClock, TopologyWatcher.open(deployment, resources, nanoClock));
        } catch (TopologyException e) {
            if (deployment.mode() == Deployment.Mode.STANDALONE && e.kind() == TopologyException.Kind.NO_PRIMARY) {
                Side replica = new Side(name, deployment, nanoClock, /* watcher= */ null);
                if (replica.connectOrClose()) {
                    return replica;
                }
            }
            throw e;
        }
    }

    private boolean connectOrClose() throws InterruptedException {
        try {
            connection(deployment.seeds().getFirst(), /* database= */ 0);
            return true;
        } catch (RedisException e) {
            close();
            return false;
        } catch (RuntimeException | InterruptedException e) {
            close();
            throw e;
        }
    }

    /** {@code source} or {@code target}. */
    public String name() {
        return name;
    }

    public boolean isCluster() {
        return deployment.mode() == Deployment.Mode.CLUSTER;
    }

    /** Whether a database can exist. A cluster has only database 0, unless {@link #addDatabase} has recorded more. */
    public boolean hasDatabase(int database) {
        return database == 0 || !isCluster() || databases.contains(database);
    }

    void addDatabase(int database) {
        databases.add(database);
    }

    public LongSupplier nanoClock() {
        return nanoClock;
    }

    /** How long failures are retried. */
    public Duration retryTimeout() {
        return deployment.timeout();
    }

    /** How long one reply may take. */
    public Duration replyTimeout() {
        return ReadConnection.replyTimeout(deployment);
    }

    /** The longest round-trip time to any connected server. */
    public RoundTripTime roundTripTime() {
        synchronized (connections) {
            return connections.roundTripTime();
        }
    }

    public void onReadStarted() {
        activeReads.incrementAndGet();
    }

    public void onReadFinished() {
        activeReads.decrementAndGet();
    }

    /** The reply bytes that each active read may request in one round trip. */
    public long bytesPerRound() {
        return MAX_IN_FLIGHT_BYTES / Math.max(1, activeReads.get());
    }

    /** The names of the shards that own slots; one empty name for a directly read replica. */
    public List<String> shards() {
        if (watcher == null) {
            return List.of("");
        }
        return watcher.current().shards().stream()
                .filter(shard -> !shard.slots().isEmpty())
                .map(Shard::name)
                .toList();
    }

    /** The primaries that are known just now. */
    public Set<NodeAddress> primaries() {
        return watcher == null
                ? Set.of(deployment.seeds().getFirst())
                : watcher.current().shards().stream()
                        .flatMap(shard -> Stream.ofNullable(shard.primary()))
                        .map(Node::address)
                        .collect(Collectors.toSet());
    }

    public boolean hasShard(String name) {
        return watcher == null
                || watcher.current().shards().stream()
                        .anyMatch(shard -> shard.name().equals(name));
    }

    public ReadConnection primary(String shard, int database) throws InterruptedException {
        return connection(addressOf(shard), database);
    }

    /** @throws RedisException if the shard has no primary */
    public NodeAddress addressOf(String name) {
        if (watcher == null) {
            return deployment.seeds().getFirst();
        }
        for (Shard shard : watcher.current().shards()) {
            if (shard.name().equals(name) && shard.primary() != null) {
                return shard.primary().address();
            }
        }
        throw new RedisException("the shard " + name + " has no primary");
    }

    /** The primary that owns a key. */
    public NodeAddress route(byte[] key) {
        if (watcher == null) {
            return deployment.seeds().getFirst();
        }
        List<Shard> shards = watcher.current().shards();
        Shard shard = isCluster() ? watcher.current().shardOf(KeySlot.of(key)) : shards.getFirst();
        if (shard == null || shard.primary() == null) {
            throw new RedisException(
                    isCluster() ? "no primary is known for slot " + KeySlot.of(key) : "no primary is known");
        }
        return shard.primary().address();
    }

    /** Translates an address that a server announced into one that this process can reach. */
    public NodeAddress translated(NodeAddress announced) {
        NodeAddress reached = deployment.addressTranslation().apply(announced);
        return watcher == null ? reached : watcher.known(reached);
    }

    /** Makes the watcher check a server that behaved unexpectedly. */
    public void suspect(NodeAddress node, String reason) {
        if (watcher != null) {
            watcher.suspect(node, reason);
        }
    }

    /** Returns the open connection to a server, or makes one. Throws {@link RedisException} if that fails. */
    public ReadConnection connection(NodeAddress address, int database) throws InterruptedException {
        ConnectionKey endpoint = new ConnectionKey(address, database);
        synchronized (connections) {
            ReadConnection known = connections.get(endpoint);
            if (known != null && known.isOpen()) {
                return known;
            }
            if (closed) {
                throw new RedisException("the comparison has ended");
            }
            ReadConnection opened = ReadConnection.open(loops, deployment, address, database, nanoClock);
            connections.put(endpoint, opened);
            return opened;
        }
    }

    /** Opens a connection on which a server reports its changed keys; see {@link ChangeFeed#tracking}. The caller closes it. */
    public ChangeFeed track(NodeAddress address, ChangeFeed.Listener listener)
            throws RetryLaterException, InterruptedException {
        ServerLinkOpener opener = new ServerLinkOpener(deployment);
        return ChangeFeed.tracking(
                events -> opener.open(loops, address, ReadConnection.CLIENT_NAME, events),
                address,
                replyTimeout(),
                listener);
    }

    public CommandPermissions permissions(NodeAddress address) {
        return permissions.computeIfAbsent(address, _ -> new CommandPermissions());
    }

    /** Closes the connections to one database. */
    public void disconnect(int database) {
        synchronized (connections) {
            connections.removeIf((key, _) -> key.database() == database).forEach(ReadConnection::close);
        }
    }

    @Override
    public void close() {
        List<ReadConnection> open;
        synchronized (connections) {
            closed = true;
            open = connections.removeIf((_, _) -> true);
        }
        open.forEach(ReadConnection::close);
        if (watcher != null) {
            watcher.close();
        }
        loops.shutdownGracefully(0, 1, TimeUnit.SECONDS).awaitUninterruptibly(2, TimeUnit.SECONDS);
    }

    @Override
    public String toString() {
        return name + " " + deployment; // the deployment masks its password
    }
}
