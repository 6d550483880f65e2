package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.DataListener;
import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.NodeReport;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.Standing;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.PollBudget;
import dev.lockstep.topology.internal.ServerVersion;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.ClusterReply;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.NodeState;
import dev.lockstep.topology.internal.decide.PreferredHosts;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls one data node for the topology watcher, and holds its latest known state. The superclass connects and times the polls.
 *
 * <p>Each poll sends {@code INFO replication}, or {@code PING} to a proxy that reports no role. When due, the same pipeline adds
 * {@code INFO server} to identify the process behind a new connection, {@code INFO clients} to scale the polling rate, {@code CLUSTER
 * NODES} for the slot map, and key and change counts for a monitor. A "history" is a replication ID. Strict mode requires INFO.
 */
public final class NodeProbe extends ServerProbe<StatefulRedisConnection<String, String>, NodeProbe.PollResult> {

    private static final Logger LOG = LoggerFactory.getLogger(NodeProbe.class);

    /** After this many consecutive connections to the same process, the address is assumed not to be load-balanced. */
    public static final int CONNECTIONS_TO_CONFIRM_SINGLE_SERVER = 7;

    private static final long CLIENT_COUNT_INTERVAL_NANOS =
            Duration.ofSeconds(10).toNanos();
    /** A cloud provider's internal address may belong to another server in the user's network, so it is retried rarely. */
    private static final long MAX_NEVER_REACHED_BACKOFF_NANOS =
            Duration.ofSeconds(30).toNanos();

    private final @Nullable KeyspacePoller keyspacePoller;

    /** Whether a caller has reported that the node may have changed, and no later poll has been answered. */
    private boolean suspected;

    private long suspectedAtNanos;

    private @Nullable String runId;
    private @Nullable String version;
    /** Whether {@code INFO server} has been read on the current connection. */
    private boolean identified;

    private @Nullable Problem modeMismatch;
    private boolean clusterNode;
    /** How many connections in a row have found the same process. */
    private int sameProcessConnections;
    /** The last replication status; null before a reply. If the node reports no role, {@code told()} is null, {@code role()} PRIMARY. */
    private @Nullable Standing status;
    /** Whether {@code CLIENT KILL} and {@code CLIENT TRACKING} work; null until this server has replied as a primary. */
    private @Nullable PrimaryCapabilities capabilities;

    private int connectionCount = PollBudget.UNKNOWN_CONNECTION_COUNT;
    private @Nullable Long clientsCountedAtNanos;
    private boolean clientsCountedAsPrimary;
    private long statusPolledAtNanos;
    private long primarySinceNanos;
    private boolean promotable = true;

    private @Nullable ClusterNodes slotMap;
    private long slotMapPolledAtNanos;
    private boolean slotMapRequested = true;
    /** The hosts that {@code CLUSTER SLOTS} tells clients to use. */
    private PreferredHosts hosts = PreferredHosts.NONE;

    /** The nodes' addresses when {@link #hosts} was read; null if it must be read again. */
    private @Nullable Set<ClusterNodes.NodeLocation> locationsAtHostsRead;

    /** Written on the event loop. */
    private volatile @Nullable Duration nodeTimeout;

    public NodeProbe(NodeAddress address, ProbeContext context) {
        super(
                address,
                context,
                ConnectionStyle.toDataNode(context.deployment()),
                () -> context.dialer().connect(address));
        DataListener listener = context.schedule().dataListener();
        this.keyspacePoller = listener == null ? null : new KeyspacePoller(address, listener);
    }

    @Override
    CompletableFuture<PollResult> sendPoll(
            StatefulRedisConnection<String, String> connection, long nowNanos, boolean failoverSuspected) {
        RedisAsyncCommands<String, String> commands = connection.async();
        // A proxy that rejects HELLO and CLIENT (is not "greeted") gets only PING. An empty INFO server reply marks
        // the connection as identified.
        if (!context.dialer().deployment().isGreeted()) {
            return AdminConnection.dispatchForText(commands, "PING")
                    .thenApply(pong -> new PollResult(
                            null, "", identified ? null : "", null, null, null, null, PrimaryCapabilities.NONE));
        }
        if (!identified && context.isCluster() && context.schedule().readsNodeTimeout()) {
            readNodeTimeout(commands);
        }
        // Each optional command below is either sent or replaced by an already completed future.
        boolean pingOnly = identified && status != null && status.told() == null;
        CompletableFuture<@Nullable String> replication = pingOnly
                ? AdminConnection.dispatchForText(commands, "PING").thenApply(pong -> null)
                : fetchInfoSection(commands, "replication");
        // Without a history, only the run ID shows a failover behind a proxy that keeps its connections.
        boolean sameProcess = identified && !(context.isStrict() && info() == null);
        CompletableFuture<@Nullable String> server = sameProcess
                ? CompletableFuture.completedFuture(null)
                : fetchInfoSection(commands, "server").thenApply(text -> text == null ? "" : text);
        CompletableFuture<@Nullable String> clients = CompletableFuture.completedFuture(null);
        if (!pingOnly && isClientCountDue(nowNanos, failoverSuspected)) {
            clientsCountedAtNanos = nowNanos;
            clientsCountedAsPrimary |= status != null && status.role() == Role.PRIMARY;
            clients = fetchInfoSection(commands, "clients");
        }
        CompletableFuture<String> persistence =
                context.schedule().reportListener() != null && (failoverSuspected || suspected) && info() != null
                        ? AdminConnection.dispatchForText(commands, "INFO", "persistence")
                        : CompletableFuture.completedFuture("");
        CompletableFuture<@Nullable String> keyspace = keyspacePoller != null && identified && reportsPrimaryRole()
                ? keyspacePoller.pollIfDue(commands, version, nowNanos)
                : CompletableFuture.completedFuture(null);
        boolean readSlotMap = context.isCluster() && (failoverSuspected || suspected || slotMapRequested);
        CompletableFuture<@Nullable SlotMapResult> nodes = readSlotMap
                ? AdminConnection.dispatchForText(commands, "CLUSTER", "NODES").handle(SlotMapResult::new)
                : CompletableFuture.completedFuture(null);
        CompletableFuture<@Nullable PreferredHosts> preferred = readSlotMap && locationsAtHostsRead == null
                ? commands.clusterSlots().toCompletableFuture().handle(this::parsePreferredHosts)
                : CompletableFuture.completedFuture(null);
        CompletableFuture<@Nullable String> clientsReply = clients;
        String currentRunId = runId;
        PrimaryCapabilities knownCapabilities = capabilities;
        ReplicationInfo before = info();
        // After a promotion, calls are waiting for this reply, so the round trip for capabilities is left to the next
        // poll.
        boolean deferDetection = failoverSuspected
                && before != null
                && before.role() == Role.REPLICA
                && context.deployment().mode() != Deployment.Mode.STANDALONE;
        return CompletableFuture.allOf(replication, persistence, server, clientsReply, keyspace, nodes, preferred)
                .thenCompose(done -> deferDetection
                        ? CompletableFuture.<@Nullable PrimaryCapabilities>completedFuture(null)
                        : detectCapabilities(
                                connection, replication.join(), server.join(), currentRunId, knownCapabilities))
                .thenApply(detected -> new PollResult(
                        replication.join(),
                        persistence.join(),
                        server.join(),
                        clientsReply.join(),
                        keyspace.join(),
                        nodes.join(),
                        preferred.join(),
                        detected));
    }

    /** A refusal does not fail the poll: many users and managed services lack CONFIG. */
    private void readNodeTimeout(RedisAsyncCommands<String, String> commands) {
        CompletableFuture<?> unused = commands.configGet(FailoverEstimates.NODE_TIMEOUT)
                .toCompletableFuture()
                .thenAccept(settings ->
                        nodeTimeout = FailoverEstimates.parseMillis(settings.get(FailoverEstimates.NODE_TIMEOUT)));
    }

    /** The node's {@code cluster-node-timeout}; null if unknown. */
    public @Nullable Duration nodeTimeout() {
        return nodeTimeout;
    }

    /** Fetches a section of INFO. Yields null if the endpoint does not support it, except in strict mode, where that fails. */
    private CompletableFuture<@Nullable String> fetchInfoSection(
            RedisAsyncCommands<String, String> commands, String section) {
        CompletableFuture<String> reply = AdminConnection.dispatchForText(commands, "INFO", section);
        return context.isStrict() ? reply.thenApply(text -> text) : ErrorReplies.nullIfUnsupported(reply);
    }

    /** The count is not refreshed in an outage, when reconnecting clients make it unreliable. */
    private boolean isClientCountDue(long nowNanos, boolean failoverSuspected) {
        boolean firstAsPrimary = !clientsCountedAsPrimary && status != null && status.role() == Role.PRIMARY;
        return context.schedule().countsConnections()
                && (clientsCountedAtNanos == null
                        || (!failoverSuspected
                                && (firstAsPrimary
                                        || nowNanos - clientsCountedAtNanos >= CLIENT_COUNT_INTERVAL_NANOS)));
    }

    /**
     * Detects a primary's capabilities, once per server process. Runs on the event loop.
     *
     * @param server the {@code INFO server} reply on a new connection; else null
     */
    private CompletableFuture<@Nullable PrimaryCapabilities> detectCapabilities(
            StatefulRedisConnection<String, String> connection,
            @Nullable String replication,
            @Nullable String server,
            @Nullable String formerRunId,
            @Nullable PrimaryCapabilities formerCapabilities) {
        String currentRunId = server == null ? formerRunId : runIdIn(new InfoText(server));
        PrimaryCapabilities knownCapabilities = Objects.equals(currentRunId, formerRunId) ? formerCapabilities : null;
        if (knownCapabilities != null || context.isStrict()) {
            return CompletableFuture.completedFuture(knownCapabilities);
        }
        Standing reported = Standing.of(replication);
        return reported.role() == Role.PRIMARY
                ? PrimaryCapabilities.detect(connection, currentRunId != null, reported.info() != null)
                        .thenApply(detected -> detected)
                : CompletableFuture.completedFuture(null);
    }

    private static @Nullable String runIdIn(InfoText server) {
        String id = server.field("run_id");
        return id == null || id.isEmpty() ? null : id;
    }

    /** The replies of one poll. The strings are INFO sections; a part that was not fetched is null or empty. */
    record PollResult(
            @Nullable String replication,
            String persistence,
            @Nullable String server,
            @Nullable String clients,
            @Nullable String keyspace,
            @Nullable SlotMapResult nodes,
            @Nullable PreferredHosts hosts,
            @Nullable PrimaryCapabilities capabilities) {}

    /** The text of CLUSTER NODES, or why there is none: a server that is no node of a cluster refuses it. */
    record SlotMapResult(@Nullable String text, @Nullable Throwable error) {}

    /** Null for the answer of a cluster without slots, which names no hosts yet. */
    private @Nullable PreferredHosts parsePreferredHosts(@Nullable List<Object> slots, @Nullable Throwable error) {
        if (slots == null) {
            LOG.debug(
                    "{} does not answer CLUSTER SLOTS, so its cluster is reached by IP addresses: {}",
                    address,
                    error == null ? "no reply" : error.getMessage());
            return PreferredHosts.NONE;
        }
        PreferredHosts parsed = PreferredHosts.parse(slots);
        return parsed.isEmpty() ? null : parsed;
    }

    @Override
    void onReply(PollResult result) {
        if (result.server() != null) {
            identify(new InfoText(result.server()));
        }
        capabilities = result.capabilities();
        try {
            if (modeMismatch != null) {
                markFailed(modeMismatch);
            } else if (result.nodes() != null && result.nodes().error() != null) {
                markFailed(result.nodes().error());
            } else {
                if (result.nodes() != null && result.nodes().text() != null) {
                    updateSlotMap(ClusterNodes.parse(result.nodes().text()), result.hosts());
                }
                Standing reported = parseStatus(result.replication());
                updateStatus(reported);
                updateConnectionCount(result.clients(), reported.role());
                publishKeyspace(result.keyspace());
                publishReport(reported.info(), result.persistence());
            }
        } catch (IllegalArgumentException e) {
            markFailed(Problem.permanent(TopologyException.Kind.WRONG_SERVER, String.valueOf(e.getMessage())));
        }
    }

    private Standing parseStatus(@Nullable String replication) {
        Standing reported = Standing.of(replication);
        String role = new InfoText(String.valueOf(replication)).field("role");
        boolean hasRunIdAndRole = runId != null && ("master".equals(role) || "slave".equals(role));
        // In strict mode, a node without a run ID and role must report a replication ID; parse throws if it does not.
        ReplicationInfo info = context.isStrict() && !hasRunIdAndRole
                ? ReplicationInfo.parse(String.valueOf(replication))
                : reported.info();
        return info == null
                ? reported
                : new Standing(
                        info.role(), ReplicationAddresses.withTranslatedAddresses(info, context::toReachableAddress));
    }

    private void updateConnectionCount(@Nullable String clients, Role role) {
        if (clients != null) {
            connectionCount =
                    (int) new InfoText(clients).number("connected_clients", PollBudget.UNKNOWN_CONNECTION_COUNT);
            if (role == Role.PRIMARY) {
                clientsCountedAsPrimary = true;
                context.schedule().onPrimaryConnectionCount(connectionCount);
            }
        }
    }

    /** False for a proxy that reports no role, which may close the connection on an unknown command. */
    private boolean reportsPrimaryRole() {
        return status != null && status.told() == Role.PRIMARY;
    }

    private void publishKeyspace(@Nullable String info) {
        if (keyspacePoller == null) {
            return;
        }
        if (!reportsPrimaryRole()) {
            keyspacePoller.reset();
            return;
        }
        if (info != null) {
            keyspacePoller.onReply(info);
        }
        if (keyspacePoller.needsFirstPoll()) {
            pollNow(); // before the applications have filled an empty primary again
        }
    }

    private void publishReport(@Nullable ReplicationInfo reported, String persistence) {
        Consumer<NodeReport> reports = context.schedule().reportListener();
        if (reports == null || reported == null) {
            return;
        }
        long changes = new InfoText(persistence).number("rdb_changes_since_last_save", -1);
        Duration latency = Duration.ofNanos(context.nanoClock().getAsLong() - polledAtNanos());
        reports.accept(new NodeReport(address, reported, changes, latency));
    }

    private void identify(InfoText text) {
        identified = true;
        if (keyspacePoller != null) {
            keyspacePoller.reset();
        }
        String newRunId = runIdIn(text);
        sameProcessConnections = Objects.equals(newRunId, runId) ? sameProcessConnections + 1 : 1;
        if (newRunId == null || !newRunId.equals(runId)) {
            runId = newRunId;
            status = null;
        }
        version = Objects.toString(ServerVersion.ofAnyProduct(text), null);
        // Valkey calls the field server_mode.
        String mode = text.field("redis_mode") != null ? text.field("redis_mode") : text.field("server_mode");
        clusterNode = "cluster".equals(mode);
        modeMismatch = Problem.ofModeMismatch(mode, context.isCluster());
    }

    private void updateSlotMap(ClusterNodes reply, @Nullable PreferredHosts preferred) {
        slotMapPolledAtNanos = polledAtNanos();
        slotMapRequested = false;
        Set<ClusterNodes.NodeLocation> locations = reply.locations();
        if (preferred != null) {
            hosts = context.interner().intern(preferred);
            locationsAtHostsRead = context.interner().intern(locations);
        } else if (!locations.equals(locationsAtHostsRead)) {
            locationsAtHostsRead = null;
            slotMapRequested = true;
        }
        ClusterNodes reported = reply.withReachableAddresses(
                hosts, address, context.deployment().addressTranslation());
        // Most replies equal the last one. Interning shares equal entries between the maps of all nodes.
        if (!reported.equals(slotMap)) {
            slotMap = new ClusterNodes(
                    reported.nodes().stream().map(context.interner()::intern).toList());
        }
    }

    private void updateStatus(Standing reported) {
        Standing before = status;
        boolean wasSamePrimary =
                before != null && before.role() == Role.PRIMARY && Objects.equals(before.history(), reported.history());
        if (reported.role() == Role.PRIMARY && !wasSamePrimary) {
            primarySinceNanos = context.nanoClock().getAsLong();
        }
        ReplicationInfo info = reported.info();
        if (info != null) {
            // Record which replication ID this one descends from.
            context.histories().learn(info);
            context.histories().learnRenaming(info(), info);
        }
        status = reported;
        statusPolledAtNanos = polledAtNanos();
        markReachable();
        suspected = suspected && polledAtNanos() - suspectedAtNanos < 0;
        setPollRequested(suspected);
        if (before != null && !hasSameRoleAndPrimary(before, reported) && slotMapPolledAtNanos != polledAtNanos()) {
            slotMapRequested = true;
            pollNow();
        }
    }

    /** Whether the node has the same role, and follows the same primary. */
    private static boolean hasSameRoleAndPrimary(Standing before, Standing after) {
        ReplicationInfo earlier = before.info();
        ReplicationInfo later = after.info();
        return before.role() == after.role()
                && (earlier == null || later == null || Objects.equals(earlier.primary(), later.primary()));
    }

    /** Polls at once, and again until a poll that was sent after this moment is answered. */
    public void pollUntilAnswered(long nowNanos) {
        suspected = true;
        suspectedAtNanos = nowNanos;
        pollNow();
    }

    long slotMapPolledAtNanos() {
        return slotMapPolledAtNanos;
    }

    /** Makes the next poll include the slot map. */
    void requestSlotMap() {
        slotMapRequested = true;
    }

    /** Whether connecting has failed or the connection was lost, as opposed to a reply being merely late. */
    public boolean isDisconnected() {
        return wasAttempted() && connector.connection() == null;
    }

    /** Whether its connection is new, and the first answer there is not overdue. */
    public boolean isAwaitingFirstReply() {
        return !identified && isReachable();
    }

    /** Whether no reply has ever come from its address, not even a rejected login. */
    public boolean wasNeverReached() {
        Problem problem = problem();
        return runId == null
                && !hasEverReplied()
                && wasAttempted()
                && problem != null
                && problem.kind() == TopologyException.Kind.UNREACHABLE;
    }

    public @Nullable String runId() {
        return runId;
    }

    public boolean isSuspected() {
        return suspected;
    }

    public @Nullable ReplicationInfo info() {
        return status == null ? null : status.info();
    }

    /** The client guarantees that do not hold with this node as the primary; null until its capabilities are known. */
    public @Nullable Map<Promise, UnkeptReason> unkeptPromises() {
        return capabilities == null ? null : capabilities.unkeptPromises(info() != null);
    }

    /** The node's {@code connected_clients} when its shard was last healthy. */
    public int connectionCount() {
        return connectionCount;
    }

    public boolean isClusterNode() {
        return clusterNode;
    }

    /** Whether so many consecutive connections have reached one process that the address is unlikely to be load-balanced. */
    public boolean isSingleServerAddress() {
        return hasReachedSameProcess(CONNECTIONS_TO_CONFIRM_SINGLE_SERVER);
    }

    public void resetSameProcessCount() {
        sameProcessConnections = 0;
    }

    /** Whether this many connections in a row have found the same process. */
    public boolean hasReachedSameProcess(int times) {
        return sameProcessConnections >= times;
    }

    @Override
    void markFailed(Throwable cause) {
        Deployment deployment = context.dialer().deployment();
        if (!deployment.isGreeted()
                && deployment.database() != 0
                && !hasEverReplied()
                && Problem.isClosedDuringHandshake(cause)) {
            String text = "it is a proxy that closes the connection at SELECT; use database 0";
            markFailed(Problem.permanent(TopologyException.Kind.WRONG_SERVER, text));
        } else {
            super.markFailed(cause);
        }
    }

    @Override
    long dialDelayNanos(int attempts, boolean failoverSuspected) {
        boolean mayBeInternalAddress = wasNeverReached()
                && context.deployment().mode() == Deployment.Mode.STANDALONE
                && !context.deployment().seeds().contains(address);
        long defaultDelayNanos = super.dialDelayNanos(attempts, failoverSuspected);
        return mayBeInternalAddress && !failoverSuspected
                ? Math.max(defaultDelayNanos, PollBudget.backoffNanos(attempts, MAX_NEVER_REACHED_BACKOFF_NANOS))
                : defaultDelayNanos;
    }

    /** The node's slot map; null until it has reported one. While the node is unreachable, this is its last answer. */
    public @Nullable ClusterNodes slotMap() {
        return slotMap;
    }

    /** The node's present slot map; null if the node does not answer. */
    public @Nullable ClusterReply slotMapReply() {
        return slotMap == null || !isReachable() ? null : new ClusterReply(address, slotMap, slotMapPolledAtNanos);
    }

    /**
     * The node's state as input of a decision. In a Redis Cluster a node counts as a primary only if its map says so too, since one of
     * the two replies may be a moment older than the other.
     */
    public NodeState state() {
        Role role = status == null ? null : status.role();
        if (status != null && status.told() == null && slotMap != null) {
            role = slotMap.myself().primary() ? Role.PRIMARY : Role.REPLICA;
        }
        boolean mapDisagrees = context.isCluster()
                && role == Role.PRIMARY
                && (slotMap == null || !slotMap.myself().primary());
        return new NodeState(
                address, role, info(), isReachable() && !mapDisagrees, statusPolledAtNanos, primarySinceNanos);
    }

    public Node node() {
        Problem problem = problem();
        return new Node(
                address,
                runId,
                info(),
                isReachable(),
                problem == null ? null : problem.text(),
                version,
                promotable,
                problem == null ? ProblemCause.NONE : problem.cause());
    }

    /** Sets whether a failover could promote this node. */
    public void setPromotable(boolean value) {
        promotable = value;
    }

    @Override
    public void onConnected(StatefulRedisConnection<String, String> connection) {
        super.onConnected(connection);
        identified = false;
        locationsAtHostsRead = null;
        slotMapRequested = true;
    }
}
