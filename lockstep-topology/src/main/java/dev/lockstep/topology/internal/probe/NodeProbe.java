package dev.lockstep.topology.internal.probe;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.ProblemCause;
import dev.lockstep.topology.Promise;
import dev.lockstep.topology.ReplicationInfo;
import dev.lockstep.topology.Role;
import dev.lockstep.topology.TopologyException;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.PollBudget;
import dev.lockstep.topology.internal.Standing;
import dev.lockstep.topology.internal.connect.ConnectionStyle;
import dev.lockstep.topology.internal.connect.Problem;
import dev.lockstep.topology.internal.decide.ClusterNodes;
import dev.lockstep.topology.internal.decide.ClusterReply;
import dev.lockstep.topology.internal.decide.FailoverEstimates;
import dev.lockstep.topology.internal.decide.NodeState;
import dev.lockstep.topology.internal.decide.ReplicationAddresses;
import dev.lockstep.topology.internal.probe.IdentityPoller.Identity;
import dev.lockstep.topology.internal.probe.IdentityPoller.State;
import dev.lockstep.topology.internal.probe.PollPlan.Query;
import dev.lockstep.topology.internal.probe.PollPlan.Suspicion;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Polls one data node for the topology watcher, and holds what the node last reported. The superclass connects and times the polls.
 * {@link PollPlan} decides what a poll asks; a poller for each optional topic keeps that topic's state.
 *
 * <pre>
 * State         A poll asks                           Next state
 * disconnected  nothing; reconnects with backoff      UNIDENTIFIED, once connected
 * UNIDENTIFIED  INFO replication, INFO server, and    IDENTIFIED, by the reply. Unless the run ID is
 *               in a cluster the slot map             the same as before, the old status is dropped
 * IDENTIFIED    INFO replication (PING if the node    disconnected, if the connection is lost;
 *               reports no role), and what is due     UNIDENTIFIED, if it is replaced
 * </pre>
 *
 * <p>Independently, the node is <em>reachable</em> from a valid reply until a poll fails or times out, and <em>suspected</em> from
 * {@link #pollUntilAnswered} until a later poll has a valid reply.
 *
 * <p>When the connection is lost, the pending poll is discarded and the node is unreachable. Its last identity, status and slot map stay
 * readable. The next connection identifies the process again, since the address may now lead to another.
 *
 * <p>Confined to the watcher's thread, and never blocks. The event loop collects the replies into a {@link PollResult}, which the
 * superclass hands to that thread. It writes no field but {@link #nodeTimeout}.
 */
public final class NodeProbe extends ServerProbe<StatefulRedisConnection<String, String>, NodeProbe.PollResult> {

    /** After this many consecutive connections to the same process, the address is assumed not to be load-balanced. */
    public static final int CONNECTIONS_TO_CONFIRM_SINGLE_SERVER = 7;

    /** A cloud provider's internal address may belong to another server in the user's network, so it is retried rarely. */
    private static final long MAX_NEVER_REACHED_BACKOFF_NANOS =
            Duration.ofSeconds(30).toNanos();

    /** The replies of one poll. Its futures are complete. */
    record PollResult(
            Map<Query, CompletableFuture<@Nullable String>> texts,
            SlotMapPoller.@Nullable Reply slotMap,
            @Nullable PrimaryCapabilities capabilities) {

        /** Null if the query was not sent, or the node does not support it. */
        @Nullable
        String text(Query query) {
            CompletableFuture<@Nullable String> text = texts.get(query);
            return text == null ? null : text.join();
        }

        Identity identityOr(Identity known) {
            return texts.containsKey(Query.SERVER) ? Identity.parse(text(Query.SERVER)) : known;
        }
    }

    private final PollPlan plan;
    private final IdentityPoller identityPoller = new IdentityPoller();
    private final ClientCountPoller clientCountPoller = new ClientCountPoller();
    private final SlotMapPoller slotMapPoller;
    /** Null unless a listener wants key counts. */
    private final @Nullable KeyspacePoller keyspacePoller;

    /** The last replication status of the identified process; null if it has reported none. */
    private @Nullable Standing status;

    private long statusPolledAtNanos;
    private long primarySinceNanos;
    private @Nullable Long startedAtNanos;
    /** Null until the process has replied as a primary, and in strict mode. */
    private @Nullable PrimaryCapabilities capabilities;
    /** Null while the node is not suspected. */
    private @Nullable Long suspectedAtNanos;

    /** Replaced with the connection, so that a new permission is noticed. */
    private InfoSections infoSections;

    private int replicaConnectionCount;
    private boolean promotable = true;
    private volatile @Nullable Duration nodeTimeout;

    public NodeProbe(NodeAddress address, ProbeContext context) {
        super(
                address,
                context,
                ConnectionStyle.toDataNode(context.deployment()),
                () -> context.dialer().connect(address));
        PollSchedule schedule = context.schedule();
        this.plan = new PollPlan(
                context.deployment().mode(),
                context.isStrict(),
                schedule.readsNodeTimeout(),
                schedule.reportListener() != null);
        this.infoSections = new InfoSections(context.purpose());
        this.slotMapPoller = new SlotMapPoller(address, context);
        DataListener listener = schedule.dataListener();
        this.keyspacePoller = listener == null ? null : new KeyspacePoller(address, listener);
    }

    @Override
    public void onConnected(StatefulRedisConnection<String, String> connection) {
        super.onConnected(connection);
        infoSections = new InfoSections(context.purpose());
        identityPoller.onConnected();
        slotMapPoller.onConnected();
    }

    @Override
    boolean isReplica() {
        return state().isReachableReplica();
    }

    @Override
    CompletableFuture<PollResult> sendPoll(
            StatefulRedisConnection<String, String> connection, long nowNanos, boolean failoverSuspected) {
        // A proxy that rejects HELLO and CLIENT gets only PING, in place of INFO server too.
        if (!context.dialer().deployment().supportsHandshake()) {
            Query query = identityPoller.state() == State.IDENTIFIED ? Query.PING : Query.SERVER;
            CompletableFuture<@Nullable String> pong = ping(connection.async());
            return pong.thenApply(_ -> new PollResult(Map.of(query, pong), null, PrimaryCapabilities.NONE));
        }
        Suspicion suspicion = failoverSuspected ? Suspicion.FAILOVER : isSuspected() ? Suspicion.NODE : Suspicion.NONE;
        boolean clientCountDue = context.schedule().countsConnections()
                && clientCountPoller.isDue(nowNanos, isPrimary(), failoverSuspected);
        Set<Query> queries =
                plan.queries(identityPoller.state(), status, suspicion, clientCountDue, slotMapPoller.isDue());
        CompletableFuture<PollResult> replies = send(queries, connection.async(), nowNanos);
        return queries.contains(Query.CAPABILITIES) ? addCapabilities(replies, connection) : replies;
    }

    /** Detects a primary's capabilities, once per process. */
    private CompletableFuture<PollResult> addCapabilities(
            CompletableFuture<PollResult> replies, StatefulRedisConnection<String, String> connection) {
        Identity before = identityPoller.identity();
        PrimaryCapabilities known = capabilities;
        return replies.thenCompose(result -> {
            String runId = result.identityOr(before).runId();
            PrimaryCapabilities kept = Objects.equals(runId, before.runId()) ? known : null;
            Standing reported = kept == null ? Standing.of(result.text(Query.REPLICATION)) : null;
            return reported == null || reported.role() != Role.PRIMARY
                    ? CompletableFuture.completedFuture(new PollResult(result.texts(), result.slotMap(), kept))
                    : PrimaryCapabilities.detect(connection, runId != null, reported.info() != null)
                            .thenApply(detected -> new PollResult(result.texts(), result.slotMap(), detected));
        });
    }

    /** Sends the queries as one pipeline, so that one process answers them all. */
    private CompletableFuture<PollResult> send(
            Set<Query> queries, RedisAsyncCommands<String, String> commands, long nowNanos) {
        Map<Query, CompletableFuture<@Nullable String>> texts = new EnumMap<>(Query.class);
        CompletableFuture<SlotMapPoller.@Nullable Reply> slotMap = CompletableFuture.completedFuture(null);
        for (Query query : queries) {
            switch (query) {
                case NODE_TIMEOUT -> readNodeTimeout(commands);
                case PING -> texts.put(query, ping(commands));
                case REPLICATION -> texts.put(query, infoSections.fetch(commands, "replication"));
                case SERVER -> texts.put(query, infoSections.fetch(commands, "server"));
                case CLIENTS -> {
                    clientCountPoller.onSent(nowNanos, isPrimary());
                    texts.put(query, infoSections.fetch(commands, "clients"));
                }
                case PERSISTENCE -> texts.put(query, AdminConnection.dispatchForText(commands, "INFO", "persistence"));
                case KEYSPACE -> {
                    if (keyspacePoller != null) {
                        String version = identityPoller.identity().version();
                        texts.put(query, keyspacePoller.pollIfDue(commands, version, nowNanos));
                    }
                }
                case SLOT_MAP -> slotMap = slotMapPoller.send(commands);
                case CAPABILITIES -> {} // needs the replies
            }
        }
        return CompletableFuture.allOf(texts.values().toArray(CompletableFuture<?>[]::new))
                .thenCombine(slotMap, (_, slotMapReply) -> new PollResult(texts, slotMapReply, null));
    }

    private static CompletableFuture<@Nullable String> ping(RedisAsyncCommands<String, String> commands) {
        return AdminConnection.dispatchForText(commands, "PING").thenApply(_ -> null);
    }

    /** A refusal does not fail the poll: many users and managed services lack CONFIG. */
    private void readNodeTimeout(RedisAsyncCommands<String, String> commands) {
        var _ = commands.configGet(FailoverEstimates.NODE_TIMEOUT)
                .toCompletableFuture()
                .thenAccept(settings ->
                        nodeTimeout = FailoverEstimates.parseMillis(settings.get(FailoverEstimates.NODE_TIMEOUT)));
    }

    @Override
    void onReply(PollResult result) {
        if (result.texts().containsKey(Query.SERVER)) {
            identify(Identity.parse(result.text(Query.SERVER)));
        }
        capabilities = result.capabilities();
        Problem modeMismatch = Problem.ofModeMismatch(identityPoller.identity().mode(), context.isCluster());
        SlotMapPoller.Reply slotMap = result.slotMap();
        if (modeMismatch != null) {
            markFailed(modeMismatch);
            return;
        }
        if (slotMap != null && slotMap.error() != null) {
            markFailed(slotMap.error());
            return;
        }
        try {
            if (slotMap != null) {
                slotMapPoller.onReply(slotMap, polledAtNanos());
            }
            updateStatus(parseStatus(result.text(Query.REPLICATION)));
            if (result.texts().containsKey(Query.SERVER)) {
                replicaConnectionCount = isReplica() ? replicaConnectionCount + 1 : 0;
            }
            updateConnectionCount(result.text(Query.CLIENTS));
            publishKeyspace(result.text(Query.KEYSPACE));
            publishReport(Objects.toString(result.text(Query.PERSISTENCE), ""));
        } catch (IllegalArgumentException e) {
            markFailed(Problem.permanent(TopologyException.Kind.WRONG_SERVER, Message.from(e)));
        }
    }

    private void identify(Identity identity) {
        boolean sameProcess = identityPoller.onReply(identity);
        startedAtNanos = identity.uptimeSeconds() < 0
                ? null
                : context.nanoClock().getAsLong()
                        - Duration.ofSeconds(identity.uptimeSeconds()).toNanos();
        if (!sameProcess) {
            status = null;
        }
        if (keyspacePoller != null) {
            keyspacePoller.reset();
        }
    }

    private Standing parseStatus(@Nullable String replication) {
        Standing reported = Standing.of(replication);
        String role = new InfoText(String.valueOf(replication)).field("role");
        boolean hasRunIdAndRole = runId() != null && ("master".equals(role) || "slave".equals(role));
        // In strict mode, a node without a run ID and role must report a replication ID; parse throws if it does not.
        ReplicationInfo info = context.isStrict() && !hasRunIdAndRole
                ? ReplicationInfo.parse(String.valueOf(replication))
                : reported.info();
        return info == null
                ? reported
                : new Standing(
                        info.role(), ReplicationAddresses.withTranslatedAddresses(info, context::toReachableAddress));
    }

    private void updateStatus(Standing reported) {
        Standing before = status;
        boolean wasSamePrimary = before != null
                && before.role() == Role.PRIMARY
                && Objects.equals(before.replicationId(), reported.replicationId());
        if (reported.role() == Role.PRIMARY && !wasSamePrimary) {
            primarySinceNanos = context.nanoClock().getAsLong();
        }
        ReplicationInfo info = reported.info();
        if (info != null) {
            context.histories().learn(info);
            context.histories().learnRenaming(info(), info);
        }
        status = reported;
        statusPolledAtNanos = polledAtNanos();
        markReachable();
        if (suspectedAtNanos != null && polledAtNanos() - suspectedAtNanos >= 0) {
            suspectedAtNanos = null;
        }
        setPollRequested(isSuspected());
        if (before != null && !hasSameRoleAndPrimary(before, reported) && slotMapPolledAtNanos() != polledAtNanos()) {
            requestSlotMap();
            pollNow();
        }
    }

    private static boolean hasSameRoleAndPrimary(Standing before, Standing after) {
        ReplicationInfo earlier = before.info();
        ReplicationInfo later = after.info();
        return before.role() == after.role()
                && (earlier == null || later == null || Objects.equals(earlier.primary(), later.primary()));
    }

    private void updateConnectionCount(@Nullable String clients) {
        if (clients != null) {
            clientCountPoller.onReply(clients, isPrimary());
            if (isPrimary()) {
                context.schedule().onPrimaryConnectionCount(connectionCount());
            }
        }
    }

    private void publishKeyspace(@Nullable String info) {
        if (keyspacePoller == null) {
            return;
        }
        if (status == null || status.reportedRole() != Role.PRIMARY) {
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

    private void publishReport(String persistence) {
        ReplicationInfo reported = info();
        Consumer<NodeReport> reports = context.schedule().reportListener();
        if (reports == null || reported == null) {
            return;
        }
        long changes = new InfoText(persistence).number("rdb_changes_since_last_save", -1);
        Duration latency = Duration.ofNanos(context.nanoClock().getAsLong() - polledAtNanos());
        reports.accept(new NodeReport(address, reported, changes, latency));
    }

    @Override
    void markFailed(Throwable cause) {
        Deployment deployment = context.dialer().deployment();
        if (!deployment.supportsHandshake()
                && deployment.database() != 0
                && !hasEverReplied()
                && Problem.isClosedDuringHandshake(cause)) {
            Message text = Message.of("topology.problem.proxy-without-select");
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

    private boolean isPrimary() {
        return status != null && status.role() == Role.PRIMARY;
    }

    /** Polls at once, and again until a poll that was sent after this moment is answered. */
    public void pollUntilAnswered(long nowNanos) {
        suspectedAtNanos = nowNanos;
        pollNow();
    }

    long slotMapPolledAtNanos() {
        return slotMapPoller.polledAtNanos();
    }

    /** Makes the next poll include the slot map. */
    void requestSlotMap() {
        slotMapPoller.request();
    }

    /** Whether connecting has failed or the connection was lost, as opposed to a reply being merely late. */
    public boolean isDisconnected() {
        return wasAttempted() && connector.connection() == null;
    }

    /** Whether its connection is new, and the first answer there is not overdue. */
    public boolean isAwaitingFirstReply() {
        return identityPoller.state() == State.UNIDENTIFIED && isReachable();
    }

    /** Whether no reply has ever come from its address, not even a rejected login. */
    public boolean wasNeverReached() {
        Problem problem = problem();
        return runId() == null
                && !hasEverReplied()
                && wasAttempted()
                && problem != null
                && problem.kind() == TopologyException.Kind.UNREACHABLE;
    }

    public @Nullable String runId() {
        return identityPoller.identity().runId();
    }

    /** When the process has started; null if it does not tell. */
    public @Nullable Long startedAtNanos() {
        return startedAtNanos;
    }

    public boolean isSuspected() {
        return suspectedAtNanos != null;
    }

    public @Nullable ReplicationInfo info() {
        return status == null ? null : status.info();
    }

    /** The client guarantees that do not hold with this node as the primary; null until its capabilities are known. */
    public @Nullable Map<Promise, UnkeptReason> unkeptPromises() {
        return capabilities == null ? null : capabilities.unkeptPromises(info() != null, infoSections.isForbidden());
    }

    /** The node's {@code connected_clients} when its shard was last healthy. */
    public int connectionCount() {
        return clientCountPoller.count();
    }

    public boolean isClusterNode() {
        return "cluster".equals(identityPoller.identity().mode());
    }

    /** Whether so many consecutive connections have reached one process that the address is unlikely to be load-balanced. */
    public boolean isSingleServerAddress() {
        return hasReachedSameProcess(CONNECTIONS_TO_CONFIRM_SINGLE_SERVER);
    }

    /** Whether so many consecutive connections have reached a replica that the address is unlikely to lead to a primary too. */
    public boolean leadsOnlyToReplicas() {
        return isReplica() && replicaConnectionCount >= CONNECTIONS_TO_CONFIRM_SINGLE_SERVER;
    }

    public void resetSameProcessCount() {
        identityPoller.resetSameRunIdCount();
    }

    /** Whether this many connections in a row have found the same process. */
    public boolean hasReachedSameProcess(int times) {
        return identityPoller.sameRunIdCount() >= times;
    }

    /** The node's {@code cluster-node-timeout}; null if unknown. */
    public @Nullable Duration nodeTimeout() {
        return nodeTimeout;
    }

    /** The node's slot map; null until it has reported one. While the node is unreachable, this is its last answer. */
    public @Nullable ClusterNodes slotMap() {
        return slotMapPoller.slotMap();
    }

    /** The node's present slot map; null if the node does not answer. */
    public @Nullable ClusterReply slotMapReply() {
        ClusterNodes slotMap = slotMap();
        return slotMap == null || !isReachable() ? null : new ClusterReply(address, slotMap, slotMapPolledAtNanos());
    }

    /**
     * The node's state as input of a decision. In a Redis Cluster a node counts as a primary only if its map says so too, since one of
     * the two replies may be a moment older than the other.
     */
    public NodeState state() {
        ClusterNodes slotMap = slotMap();
        Role role = status == null ? null : status.role();
        if (status != null && status.reportedRole() == null && slotMap != null) {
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
                runId(),
                info(),
                isReachable(),
                problem == null ? null : problem.text(),
                identityPoller.identity().version(),
                promotable,
                problem == null ? ProblemCause.NONE : problem.cause(),
                problem == null ? null : problem.message());
    }

    public void setPromotable(boolean value) {
        promotable = value;
    }
}
