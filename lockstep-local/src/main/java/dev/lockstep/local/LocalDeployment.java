package dev.lockstep.local;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A running deployment of real Redis servers on 127.0.0.1, for tests. If it was started with {@link LocalRedis#links}, proxies let a test
 * cut or delay each {@link Link}: the connections between two servers, or between the application and a server.
 *
 * <p>{@link #close} ends every process and removes the folder if it is temporary; so does the end of the JVM, however it ends. Thread-safe.
 */
public final class LocalDeployment implements AutoCloseable {
    /** A client that binds its sockets to this local address bypasses all injected network faults and latency. */
    public static final String NEAR_ADDRESS = Network.FAULT_BYPASS_ADDRESS;

    /** The number of seed nodes in a cluster's URI. Clients discover the other nodes. */
    private static final int SEED_NODE_COUNT = 3;

    private final LocalRedis settings;
    private final Path folder;
    private final ServerFactory serverFactory;
    private final List<LocalServer> dataNodes = new CopyOnWriteArrayList<>();
    private final List<LocalServer> sentinels = new CopyOnWriteArrayList<>();
    private final Sentinels sentinelGroup;
    private final Cluster cluster = new Cluster(dataNodes);
    private final Thread shutdownHook =
            Thread.ofPlatform().name("lockstep-local-end").unstarted(this::shutDown);
    private int lastNodeNumber;

    LocalDeployment(LocalRedis settings, ServerBinary binary) {
        this.settings = settings;
        this.folder = settings.dir != null ? settings.dir.toAbsolutePath() : temporaryFolder();
        this.sentinelGroup = new Sentinels(settings, sentinels);
        if (settings.dir != null) {
            requireEmpty(folder);
        }
        this.serverFactory = new ServerFactory(settings, binary, folder);
    }

    static Path temporaryFolder() {
        byte[] name = new byte[8];
        new SecureRandom().nextBytes(name);
        return Path.of(
                        System.getProperty("java.io.tmpdir"),
                        "lockstep-" + HexFormat.of().formatHex(name))
                .toAbsolutePath();
    }

    private static void requireEmpty(Path folder) {
        if (!Files.exists(folder)) {
            return;
        }
        try (Stream<Path> entries = Files.list(folder)) {
            if (entries.findAny().isPresent()) {
                throw new LocalRedisException("Directory " + folder
                        + " is not empty. Use a new or empty one: data from an earlier run is never reused.");
            }
        } catch (IOException e) {
            throw new LocalRedisException("Cannot use " + folder + " as the deployment directory: " + e, e);
        }
    }

    synchronized void start() {
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        Deadline deadline = Deadline.after(settings.startTimeout);
        serverFactory.open();
        if (settings.isCluster()) {
            startCluster(deadline);
        } else {
            startPrimaryAndReplicas(deadline);
        }
    }

    private void startCluster(Deadline deadline) {
        int nodes = settings.shards * (1 + settings.replicas);
        for (int i = 0; i < nodes; i++) {
            startNode(null, settings.port == 0 ? 0 : settings.port + i, deadline);
        }
        List<LocalServer> primaries = List.copyOf(dataNodes.subList(0, settings.shards));
        cluster.form(primaries, deadline);
        for (int i = settings.shards; i < nodes; i++) {
            cluster.replicate(dataNodes.get(i), primaries.get(i % settings.shards), deadline);
        }
        for (int i = settings.shards; i < nodes; i++) {
            awaitReplicas(primaries.get(i % settings.shards), List.of(dataNodes.get(i)), deadline);
        }
        cluster.awaitHealthy(deadline);
    }

    private void startPrimaryAndReplicas(Deadline deadline) {
        LocalServer primary = startNode(null, settings.sentinels == 0 ? settings.port : 0, deadline);
        for (int i = 0; i < settings.replicas; i++) {
            startNode(primary, 0, deadline);
        }
        awaitReplicas(primary, dataNodes.subList(1, dataNodes.size()), deadline);
        // The deployment may share the Sentinels of another deployment instead of starting its own.
        if (settings.sentinelOwner != null) {
            sentinels.addAll(settings.sentinelOwner.sentinels());
            sentinelGroup.monitor(primary);
        } else {
            for (int i = 1; i <= settings.sentinels; i++) {
                int port = settings.port == 0 ? 0 : settings.port + i - 1;
                sentinels.add(serverFactory.startSentinel("sentinel-" + i, port, primary, deadline));
            }
        }
        if (settings.sentinels > 0) {
            sentinelGroup.awaitComplete(settings.replicas, deadline);
        }
    }

    /**
     * Starts a data node.
     *
     * @param primary the node to replicate; null for a primary, and for any cluster node
     * @param fixedPort 0 for any free port
     */
    private LocalServer startNode(@Nullable LocalServer primary, int fixedPort, Deadline deadline) {
        LocalServer node = serverFactory.startNode("node-" + ++lastNodeNumber, fixedPort, primary, deadline);
        dataNodes.add(node);
        if (settings.isCluster()) {
            cluster.id(node); // fetch the id while the node is alive
        }
        return node;
    }

    /**
     * Waits until the replicas are in sync, and have finished the AOF rewrite that follows the first sync. A replica that was killed before
     * that would come back empty.
     */
    private static void awaitReplicas(LocalServer primary, List<LocalServer> replicas, Deadline deadline) {
        for (LocalServer replica : replicas) {
            if (!deadline.await(() -> isOnline(primary, replica)
                    && "up".equals(replica.info("replication").get("master_link_status"))
                    && "0".equals(replica.info("persistence").get("aof_rewrite_in_progress")))) {
                throw new LocalRedisException("Timed out after " + deadline + " waiting for " + replica
                        + " to sync with " + primary + ". Last lines of its log:\n" + replica.logTail(20));
            }
        }
    }

    private static boolean isOnline(LocalServer primary, LocalServer replica) {
        return primary.info("replication").values().stream()
                .anyMatch(value -> value.contains("port=" + replica.port() + ",state=online"));
    }

    private static long onlineReplicas(LocalServer primary) {
        return primary.info("replication").values().stream()
                .filter(value -> value.contains("state=online"))
                .count();
    }

    /**
     * Where clients connect, passwords included: {@code redis-sentinel://…#mymaster} with Sentinels,
     * {@code redis-cluster://…} with the first three nodes of a cluster, otherwise {@code redis://…}; with TLS
     * {@code rediss} instead of {@code redis}.
     */
    public String uri() {
        return uri(LocalDeployment::encode);
    }

    /** Returns the URI with *** in place of passwords. */
    public String maskedUri() {
        return uri(_ -> "***");
    }

    static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }

    /** What precedes the hosts in a URI; empty without a login. */
    static String loginInUri(@Nullable Login login, UnaryOperator<String> formatPassword) {
        if (login == null) {
            return "";
        }
        return (login.user() == null ? "" : encode(login.user())) + ":" + formatPassword.apply(login.password()) + "@";
    }

    private String uri(UnaryOperator<String> formatPassword) {
        boolean hasSentinels = settings.sentinels > 0;
        String scheme = (settings.tls ? "rediss" : "redis")
                + (hasSentinels ? "-sentinel" : settings.isCluster() ? "-cluster" : "");
        String hosts = (hasSentinels
                        ? sentinels.stream()
                        : dataNodes.stream().limit(settings.isCluster() ? SEED_NODE_COUNT : 1))
                .map(s -> s.host() + ":" + s.port())
                .collect(Collectors.joining(","));
        List<String> options = new ArrayList<>();
        if (hasSentinels && settings.sentinelPassword != null) {
            options.add("sentinelPassword=" + formatPassword.apply(settings.sentinelPassword));
        }
        if (settings.tls) {
            options.add("caFile=" + encode(caFile().toString()));
        }
        return scheme
                + "://"
                + loginInUri(settings.login(), formatPassword)
                + hosts
                + (options.isEmpty() ? "" : "?" + String.join("&", options))
                + (hasSentinels ? "#" + settings.primaryName : "");
    }

    /**
     * The certificate (PEM) of the authority that signed those of the servers; for connections with TLS.
     *
     * @throws IllegalStateException when the deployment was not started with {@link LocalRedis#tls}
     */
    public Path caFile() {
        Certificates certificates = serverFactory.certificates();
        if (certificates == null) {
            throw new IllegalStateException(
                    "TLS is disabled, so there is no CA file. Start the deployment with LocalRedis.tls(true)");
        }
        return certificates.caFile();
    }

    /** Every data node that was not removed, dead or alive, in the order of their names. */
    public List<LocalServer> dataNodes() {
        return List.copyOf(dataNodes);
    }

    /** Every Sentinel, dead or alive, in the order of their names. */
    public List<LocalServer> sentinels() {
        return List.copyOf(sentinels);
    }

    /** Data nodes and Sentinels. */
    public List<LocalServer> servers() {
        return Stream.concat(dataNodes.stream(), sentinels.stream()).toList();
    }

    /**
     * The server of this name.
     *
     * @throws IllegalArgumentException when there is none
     */
    public LocalServer server(String name) {
        return servers().stream()
                .filter(s -> s.name().equals(name))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("No server named '" + name + "' in " + servers()));
    }

    /**
     * The data node that currently reports that it is the primary. If several do, a node is skipped if another node was promoted from its
     * replication ID. If several remain, the Sentinel with the newest configuration decides. In a cluster, this is the owner of slot 0.
     *
     * @throws LocalRedisException when no living node reports that it is the primary, or owns slot 0
     */
    public LocalServer primary() {
        if (settings.isCluster()) {
            return primary(0);
        }
        Map<LocalServer, Map<String, String>> primaries = dataNodes.stream()
                .filter(LocalServer::isAlive)
                .collect(Collectors.toMap(s -> s, s -> s.info("replication")));
        primaries.values().removeIf(info -> !"master".equals(info.get("role")));
        if (primaries.size() > 1) {
            List<String> supersededReplicationIds = primaries.values().stream()
                    .map(info -> info.getOrDefault("master_replid2", ""))
                    .toList();
            primaries.values().removeIf(info -> supersededReplicationIds.contains(info.get("master_replid")));
        }
        if (primaries.size() > 1) {
            int port = sentinelGroup.primaryPort();
            primaries.keySet().removeIf(s -> s.port() != port);
        }
        return primaries.keySet().stream()
                .findFirst()
                .orElseThrow(() -> new LocalRedisException("No running primary among " + dataNodes));
    }

    /**
     * The living nodes that own slots now, the owner of the lowest slot first; without a cluster the one primary. If several nodes
     * claim a slot, the highest epoch wins, so a replaced primary that does not know it yet does not count. For a living node that
     * does not answer, the other nodes report what it owns.
     */
    public List<LocalServer> primaries() {
        return settings.isCluster() ? cluster.primaries() : List.of(primary());
    }

    /**
     * The owner of a slot; without a cluster the one primary.
     *
     * @throws LocalRedisException when no node owns the slot, or its owner is dead and not replaced yet
     */
    public LocalServer primary(int slot) {
        Objects.checkIndex(slot, Cluster.SLOTS);
        if (!settings.isCluster()) {
            return primary();
        }
        LocalServer owner = cluster.owners(cluster.views()).get(slot);
        if (owner == null || !owner.isAlive()) {
            throw new LocalRedisException("Slot " + slot + " is not served by a running node"
                    + (owner == null ? "" : "; its owner " + owner + " is down"));
        }
        return owner;
    }

    /** The data nodes that currently report that they are replicas. */
    public List<LocalServer> replicas() {
        return dataNodes.stream()
                .filter(s -> s.isAlive() && "slave".equals(s.info("replication").get("role")))
                .toList();
    }

    /** The data nodes that currently report that they are replicas of this one. */
    public List<LocalServer> replicas(LocalServer primary) {
        String port = String.valueOf(primary.port());
        return dataNodes.stream()
                .filter(LocalServer::isAlive)
                .filter(s -> {
                    Map<String, String> info = s.info("replication");
                    return "slave".equals(info.get("role")) && port.equals(info.get("master_port"));
                })
                .toList();
    }

    /**
     * Deletes every key of every database. Returns when the replicas have done so too.
     *
     * @throws LocalRedisException when there is no primary now, or a replica lives and does not follow
     */
    public void flushAll() {
        Deadline deadline = Deadline.after(settings.startTimeout);
        for (LocalServer primary : primaries()) {
            primary.command("FLUSHALL");
            long flushOffset = offset(primary, "master_repl_offset");
            for (LocalServer replica : replicas(primary)) {
                if (!deadline.await(() -> offset(replica, "slave_repl_offset") >= flushOffset)) {
                    throw new LocalRedisException("Timed out after " + deadline + " waiting for " + replica
                            + " to replicate FLUSHALL from " + primary);
                }
            }
        }
    }

    private static long offset(LocalServer node, String field) {
        return Long.parseLong(node.info("replication").getOrDefault(field, "-1"));
    }

    /** Starts one more replica of {@link #primary()}, as {@link #addReplica(LocalServer)} does. */
    public LocalServer addReplica() {
        return addReplica(primary());
    }

    /**
     * Starts one more replica of this primary. Returns when it is in sync, and every Sentinel, or every node of the
     * cluster that answers, sees it.
     */
    public synchronized LocalServer addReplica(LocalServer primary) {
        requireDataNode(primary);
        Deadline deadline = Deadline.after(settings.startTimeout);
        if (settings.isCluster()) {
            return addToCluster(primary, deadline);
        }
        long replicasBefore = onlineReplicas(primary);
        LocalServer replica = startNode(primary, 0, deadline);
        awaitReplicas(primary, List.of(replica), deadline);
        if (!sentinels.isEmpty()) {
            sentinelGroup.awaitComplete((int) replicasBefore + 1, deadline);
        }
        return replica;
    }

    private LocalServer addToCluster(@Nullable LocalServer primary, Deadline deadline) {
        LocalServer node = startNode(null, 0, deadline);
        cluster.join(node, deadline);
        if (primary != null) {
            cluster.replicate(node, primary, deadline);
            awaitReplicas(primary, List.of(node), deadline);
        }
        return node;
    }

    /**
     * Starts one more shard of a cluster: a primary that owns no slots yet, with as many replicas as the plan gives each. Returns its
     * primary when its replicas are in sync and every node that answers knows them all; {@link #primaries} lists it as soon as
     * {@link #moveSlots slots were moved} to it.
     *
     * @throws IllegalStateException when this is not a cluster
     */
    public synchronized LocalServer addShard() {
        requireCluster();
        Deadline deadline = Deadline.after(settings.startTimeout);
        LocalServer primary = addToCluster(null, deadline);
        for (int i = 0; i < settings.replicas; i++) {
            addToCluster(primary, deadline);
        }
        cluster.awaitServing(primary, deadline);
        return primary;
    }

    private void requireCluster() {
        if (!settings.isCluster()) {
            throw new IllegalStateException("The deployment is not a cluster. Start it with LocalRedis.cluster()");
        }
    }

    private void requireDataNode(LocalServer node) {
        if (!dataNodes.contains(node)) {
            throw new IllegalArgumentException(node + " is not a data node of this deployment, or was removed");
        }
    }

    /**
     * A move of these slots between two primaries of a cluster; {@link SlotMove#run} does it.
     *
     * @throws IllegalStateException when this is not a cluster
     */
    public SlotMove moveSlots(LocalServer from, LocalServer to, List<Integer> slots) {
        requireCluster();
        requireDataNode(from);
        requireDataNode(to);
        return new SlotMove(cluster, from, to, slots, settings);
    }

    /** A move of the slots from the first to the last one, both included. */
    public SlotMove moveSlots(LocalServer from, LocalServer to, int first, int last) {
        return moveSlots(from, to, IntStream.rangeClosed(first, last).boxed().toList());
    }

    /**
     * Kills a replica, and makes the Sentinels forget all replicas that are gone. In a cluster, every running node forgets it, but a node
     * that is down will still list it after a restart. A cluster primary without slots or replicas can also be removed.
     *
     * @throws IllegalArgumentException when it is not a data node of this deployment, or is the primary
     */
    public synchronized void remove(LocalServer replica) {
        requireDataNode(replica);
        Deadline deadline = Deadline.after(settings.startTimeout);
        if (settings.isCluster()) {
            removeFromCluster(replica, deadline);
            return;
        }
        LocalServer primary = primary();
        if (replica.equals(primary)) {
            throw new IllegalArgumentException("Cannot remove " + replica + ": it is not a replica");
        }
        String replicaPortField = "port=" + replica.port() + ",";
        replica.kill();
        dataNodes.remove(replica);
        if (!deadline.await(
                () -> primary.info("replication").values().stream().noneMatch(v -> v.contains(replicaPortField)))) {
            throw new LocalRedisException("Timed out waiting for " + primary + " to drop removed replica " + replica);
        }
        if (!sentinels.isEmpty()) {
            sentinelGroup.resetAll((int) onlineReplicas(primary), deadline);
        }
    }

    private void removeFromCluster(LocalServer node, Deadline deadline) {
        if (cluster.primaryIdOf(node) == null && cluster.hasSlotsOrReplicas(node)) {
            throw new IllegalArgumentException("Cannot remove " + node + ": only a replica, or a primary with"
                    + " no slots and no replicas, can be removed");
        }
        node.kill();
        dataNodes.remove(node);
        cluster.forget(node, deadline);
    }

    /**
     * The link between two servers, whichever of them opened its connections.
     *
     * @throws IllegalStateException without {@link LocalRedis#links} or, for two data nodes, {@link LocalRedis#replicationLinks}
     */
    public Link link(LocalServer one, LocalServer other) {
        if (one.equals(other)) {
            throw new IllegalArgumentException("A link requires two different servers, but both are " + one);
        }
        return serverFactory
                .network(!sentinels().contains(one) && !sentinels().contains(other))
                .link(one.name(), other.name());
    }

    /**
     * The links between these servers and all other servers. Cutting them makes a partition, and the application reaches both sides.
     *
     * @throws IllegalStateException when the deployment was not started with {@link LocalRedis#links}
     */
    public List<Link> border(List<LocalServer> side) {
        return servers().stream()
                .filter(server -> !side.contains(server))
                .flatMap(other -> side.stream().map(server -> link(server, other)))
                .toList();
    }

    /**
     * The link between the application (any caller that is not a server of this deployment) and a server.
     *
     * @throws IllegalStateException when the deployment was not started with {@link LocalRedis#links}
     */
    public Link clientLink(LocalServer server) {
        return serverFactory.network(false).link(Network.APPLICATION, server.name());
    }

    /**
     * Slows the {@link #clientLink} of every node and Sentinel that the deployment has, as if the application were far away. The servers
     * stay near each other.
     *
     * @param roundTrip how much later a reply arrives; zero for no delay
     * @throws IllegalStateException when the deployment was not started with {@link LocalRedis#links}
     */
    public void distance(Duration roundTrip) {
        servers().forEach(server -> clientLink(server).slow(roundTrip.dividedBy(2)));
    }

    /** The directory in which each server has a folder of its name, with its configuration, data and log. */
    public Path directory() {
        return folder;
    }

    /** The server's product and version, such as "Redis 7.0.15". */
    public String serverVersion() {
        return serverFactory.binary().version();
    }

    /** Every setting of the servers that is not a default of theirs, for reports; passwords are masked. */
    public List<String> nonDefaultSettings() {
        Stream<String> fromFiles = servers().stream()
                .flatMap(server -> server.spec().conf().nonDefaults().stream()
                        .map(line -> server.spec().confFile().getFileName() + ": " + line));
        Stream<String> fromCommands = sentinels.stream()
                .flatMap(s -> s.spec().startupCommands().stream())
                .map(command -> "sentinel, set at runtime: " + String.join(" ", command));
        return Stream.concat(fromFiles, fromCommands).distinct().toList();
    }

    LocalRedis settings() {
        return settings;
    }

    @Nullable
    Certificates certificates() {
        return serverFactory.certificates();
    }

    List<Long> reaperPids() {
        return serverFactory.reaperPids();
    }

    /** Transfers the reservations of the randomly chosen client ports to the caller, so that they outlast {@link #close}. */
    List<PortLease> detachReusableLeases() {
        return serverFactory.detachReusableLeases();
    }

    /** Ends every process and removes the folder if it is temporary. */
    @Override
    public void close() {
        shutDown();
        try {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException _) {
            // The JVM is already shutting down.
        }
    }

    private void shutDown() {
        sentinelGroup.stopMonitoring();
        List<LocalServer> ownServers = settings.sentinelOwner == null ? servers() : dataNodes;
        ownServers.stream().filter(LocalServer::isAlive).forEach(LocalServer::kill);
        serverFactory.close();
    }

    /** The masked URI. */
    @Override
    public String toString() {
        return maskedUri();
    }
}
