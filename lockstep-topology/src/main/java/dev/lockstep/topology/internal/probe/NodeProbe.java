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
 * Polls one data node with {@code INFO replication}, or with {@code PING} if it names no role. In a Redis Cluster it adds {@code CLUSTER
 * NODES} when the map may have changed.
 */
public final class NodeProbe extends ServerProbe<StatefulRedisConnection<String, String>, NodeProbe.Answer> {

    private static final Logger LOG = LoggerFactory.getLogger(NodeProbe.class);

    public static final int LANDINGS_OF_ONE_SERVER = 7;

    private static final long COUNT_EVERY = Duration.ofSeconds(10).toNanos();
    /** A provider's inner address may belong to another server in the user's network, so it is tried seldom. */
    private static final long LONGEST_PAUSE_IF_UNHEARD = Duration.ofSeconds(30).toNanos();

    private final @Nullable DataQuestion data;

    private boolean suspected;
    private long suspectedAt;

    private @Nullable String runId;
    private @Nullable String version;
    private boolean identified;
    private @Nullable Problem problemOfMode;
    private boolean ofCluster;
    /** How many connections in a row have found the same process. */
    private int sameLandings;
    /** Null until the node has answered. */
    private @Nullable Standing standing;
    /** Null until this process has answered as a primary. */
    private @Nullable Abilities abilities;

    private int connections = PollBudget.UNKNOWN;
    private @Nullable Long countedAt;
    private boolean countedPrimary;
    private long askedAt;
    private long primarySince;
    private boolean promotable = true;

    private @Nullable ClusterNodes map;
    private long mapAskedAt;
    private boolean mapNow = true;
    private PreferredHosts hosts = PreferredHosts.NONE;

    /** The nodes' addresses when {@link #hosts} was read; null if it must be read again. */
    private @Nullable Set<ClusterNodes.Place> placesOfHosts;

    /** Written on the event loop. */
    private volatile @Nullable Duration nodeTimeout;

    public NodeProbe(NodeAddress address, ProbeContext context) {
        super(
                address,
                context,
                ConnectionStyle.toDataNode(context.deployment()),
                () -> context.dialer().connect(address));
        DataListener listener = context.pace().dataListener();
        this.data = listener == null ? null : new DataQuestion(address, listener);
    }

    @Override
    CompletableFuture<Answer> ask(StatefulRedisConnection<String, String> connection, long now, boolean urgent) {
        RedisAsyncCommands<String, String> commands = connection.async();
        if (!context.dialer().deployment().isGreeted()) {
            return AdminConnection.text(commands, "PING")
                    .thenApply(pong ->
                            new Answer(null, "", identified ? null : "", null, null, null, null, Abilities.NONE));
        }
        if (!identified && context.cluster() && context.pace().readsNodeTimeout()) {
            readNodeTimeout(commands);
        }
        boolean pinged = identified && standing != null && standing.told() == null;
        CompletableFuture<@Nullable String> replication =
                pinged ? AdminConnection.text(commands, "PING").thenApply(pong -> null) : info(commands, "replication");
        // Without a history, only the run ID shows a failover behind a proxy that keeps its connections.
        boolean sameProcess = identified && !(context.isStrict() && info() == null);
        CompletableFuture<@Nullable String> server = sameProcess
                ? CompletableFuture.completedFuture(null)
                : info(commands, "server").thenApply(text -> text == null ? "" : text);
        CompletableFuture<@Nullable String> clients = CompletableFuture.completedFuture(null);
        if (!pinged && isCountDue(now, urgent)) {
            countedAt = now;
            countedPrimary |= standing != null && standing.role() == Role.PRIMARY;
            clients = info(commands, "clients");
        }
        CompletableFuture<String> persistence =
                context.pace().reports() != null && (urgent || suspected) && info() != null
                        ? AdminConnection.text(commands, "INFO", "persistence")
                        : CompletableFuture.completedFuture("");
        CompletableFuture<@Nullable String> aboutData = data != null && identified && saysPrimary()
                ? data.ask(commands, version, now)
                : CompletableFuture.completedFuture(null);
        boolean wanted = context.cluster() && (urgent || suspected || mapNow);
        CompletableFuture<@Nullable MapAnswer> nodes = wanted
                ? AdminConnection.text(commands, "CLUSTER", "NODES").handle(MapAnswer::new)
                : CompletableFuture.completedFuture(null);
        CompletableFuture<@Nullable PreferredHosts> preferred = wanted && placesOfHosts == null
                ? commands.clusterSlots().toCompletableFuture().handle(this::hosts)
                : CompletableFuture.completedFuture(null);
        CompletableFuture<@Nullable String> counted = clients;
        String process = runId;
        Abilities known = abilities;
        ReplicationInfo before = info();
        // After a promotion calls wait for this answer, so the further round trip is left to the next poll.
        boolean hurried = urgent
                && before != null
                && before.role() == Role.REPLICA
                && context.deployment().mode() != Deployment.Mode.STANDALONE;
        return CompletableFuture.allOf(replication, persistence, server, counted, aboutData, nodes, preferred)
                .thenCompose(done -> hurried
                        ? CompletableFuture.<@Nullable Abilities>completedFuture(null)
                        : abilities(connection, replication.join(), server.join(), process, known))
                .thenApply(offered -> new Answer(
                        replication.join(),
                        persistence.join(),
                        server.join(),
                        counted.join(),
                        aboutData.join(),
                        nodes.join(),
                        preferred.join(),
                        offered));
    }

    /** A refusal does not fail the poll: many users and managed services lack CONFIG. */
    private void readNodeTimeout(RedisAsyncCommands<String, String> commands) {
        CompletableFuture<?> unused = commands.configGet(FailoverEstimates.NODE_TIMEOUT)
                .toCompletableFuture()
                .thenAccept(settings ->
                        nodeTimeout = FailoverEstimates.parseMillis(settings.get(FailoverEstimates.NODE_TIMEOUT)));
    }

    /** The node's {@code cluster-node-timeout}; null if it has not told. */
    public @Nullable Duration nodeTimeout() {
        return nodeTimeout;
    }

    /** A section of INFO; null if the endpoint does not offer it, and need not. */
    private CompletableFuture<@Nullable String> info(RedisAsyncCommands<String, String> commands, String section) {
        CompletableFuture<String> reply = AdminConnection.text(commands, "INFO", section);
        return context.isStrict() ? reply.thenApply(text -> text) : ErrorReplies.ifOffered(reply);
    }

    /** In an outage clients lose and open connections, so their number says little then. */
    private boolean isCountDue(long now, boolean urgent) {
        boolean firstAsPrimary = !countedPrimary && standing != null && standing.role() == Role.PRIMARY;
        return context.pace().countsConnections()
                && (countedAt == null || (!urgent && (firstAsPrimary || now - countedAt >= COUNT_EVERY)));
    }

    /**
     * Asks a primary what it offers, once for each process. Runs on the event loop.
     *
     * @param server the section server of a new connection; else null
     */
    private CompletableFuture<@Nullable Abilities> abilities(
            StatefulRedisConnection<String, String> connection,
            @Nullable String replication,
            @Nullable String server,
            @Nullable String formerRunId,
            @Nullable Abilities former) {
        String process = server == null ? formerRunId : runIdIn(new InfoText(server));
        Abilities known = Objects.equals(process, formerRunId) ? former : null;
        if (known != null || context.isStrict()) {
            return CompletableFuture.completedFuture(known);
        }
        Standing seen = Standing.of(replication);
        return seen.role() == Role.PRIMARY
                ? Abilities.ask(connection, process != null, seen.info() != null)
                        .thenApply(offered -> offered)
                : CompletableFuture.completedFuture(null);
    }

    private static @Nullable String runIdIn(InfoText server) {
        String id = server.field("run_id");
        return id == null || id.isEmpty() ? null : id;
    }

    record Answer(
            @Nullable String replication,
            String persistence,
            @Nullable String server,
            @Nullable String clients,
            @Nullable String data,
            @Nullable MapAnswer nodes,
            @Nullable PreferredHosts hosts,
            @Nullable Abilities abilities) {}

    /** The text of CLUSTER NODES, or why there is none: a server that is no node of a cluster refuses it. */
    record MapAnswer(@Nullable String text, @Nullable Throwable refusal) {}

    /** Null for the answer of a cluster without slots, which names no hosts yet. */
    private @Nullable PreferredHosts hosts(@Nullable List<Object> slots, @Nullable Throwable refusal) {
        if (slots == null) {
            LOG.debug(
                    "{} does not answer CLUSTER SLOTS, so its cluster is reached by IP addresses: {}",
                    address,
                    refusal == null ? "no reply" : refusal.getMessage());
            return PreferredHosts.NONE;
        }
        PreferredHosts parsed = PreferredHosts.parse(slots);
        return parsed.isEmpty() ? null : parsed;
    }

    @Override
    void answered(Answer answer) {
        if (answer.server() != null) {
            identify(new InfoText(answer.server()));
        }
        abilities = answer.abilities();
        try {
            if (problemOfMode != null) {
                failed(problemOfMode);
            } else if (answer.nodes() != null && answer.nodes().refusal() != null) {
                failed(answer.nodes().refusal());
            } else {
                if (answer.nodes() != null && answer.nodes().text() != null) {
                    accept(ClusterNodes.parse(answer.nodes().text()), answer.hosts());
                }
                Standing seen = standing(answer.replication());
                accept(seen);
                count(answer.clients(), seen.role());
                reportData(answer.data());
                report(seen.info(), answer.persistence());
            }
        } catch (IllegalArgumentException e) {
            failed(new Problem(TopologyException.Kind.WRONG_SERVER, String.valueOf(e.getMessage()), true));
        }
    }

    private Standing standing(@Nullable String replication) {
        Standing seen = Standing.of(replication);
        String role = new InfoText(String.valueOf(replication)).field("role");
        boolean isKnownByProcess = runId != null && ("master".equals(role) || "slave".equals(role));
        ReplicationInfo info = context.isStrict() && !isKnownByProcess
                ? ReplicationInfo.parse(String.valueOf(replication))
                : seen.info();
        return info == null ? seen : new Standing(info.role(), ReplicationAddresses.translated(info, context::reached));
    }

    private void count(@Nullable String clients, Role role) {
        if (clients != null) {
            connections = (int) new InfoText(clients).number("connected_clients", PollBudget.UNKNOWN);
            if (role == Role.PRIMARY) {
                countedPrimary = true;
                context.pace().primaryHas(connections);
            }
        }
    }

    /** A proxy that names no role may close the connection at a question that it does not know. */
    private boolean saysPrimary() {
        return standing != null && standing.told() == Role.PRIMARY;
    }

    private void reportData(@Nullable String info) {
        if (data == null) {
            return;
        }
        if (!saysPrimary()) {
            data.beginAnew();
            return;
        }
        if (info != null) {
            data.answered(info);
        }
        if (data.isFirst()) {
            pollNow(); // before the applications have filled an empty primary again
        }
    }

    private void report(@Nullable ReplicationInfo seen, String persistence) {
        Consumer<NodeReport> reports = context.pace().reports();
        if (reports == null || seen == null) {
            return;
        }
        long changes = new InfoText(persistence).number("rdb_changes_since_last_save", -1);
        Duration took = Duration.ofNanos(context.clock().getAsLong() - polledAt());
        reports.accept(new NodeReport(address, seen, changes, took));
    }

    private void identify(InfoText text) {
        identified = true;
        if (data != null) {
            data.beginAnew();
        }
        String newRunId = runIdIn(text);
        sameLandings = Objects.equals(newRunId, runId) ? sameLandings + 1 : 1;
        if (newRunId == null || !newRunId.equals(runId)) {
            runId = newRunId;
            standing = null;
        }
        version = Objects.toString(ServerVersion.ofAnyProduct(text), null);
        // Valkey calls the field server_mode.
        String mode = text.field("redis_mode") != null ? text.field("redis_mode") : text.field("server_mode");
        ofCluster = "cluster".equals(mode);
        problemOfMode = Problem.ofMode(mode, context.cluster());
    }

    private void accept(ClusterNodes reply, @Nullable PreferredHosts preferred) {
        mapAskedAt = polledAt();
        mapNow = false;
        Set<ClusterNodes.Place> places = reply.places();
        if (preferred != null) {
            hosts = context.shared().of(preferred);
            placesOfHosts = context.shared().of(places);
        } else if (!places.equals(placesOfHosts)) {
            placesOfHosts = null;
            mapNow = true;
        }
        ClusterNodes seen = reply.reached(hosts, address, context.deployment().addressTranslation());
        // Most replies equal the last one, and an equal map needs no new decision.
        if (!seen.equals(map)) {
            map = new ClusterNodes(
                    seen.nodes().stream().map(context.shared()::of).toList());
        }
    }

    private void accept(Standing seen) {
        Standing before = standing;
        boolean sameClaim =
                before != null && before.role() == Role.PRIMARY && Objects.equals(before.history(), seen.history());
        if (seen.role() == Role.PRIMARY && !sameClaim) {
            primarySince = context.clock().getAsLong();
        }
        ReplicationInfo info = seen.info();
        if (info != null) {
            context.histories().learn(info);
            context.histories().learnRenaming(info(), info);
        }
        standing = seen;
        askedAt = polledAt();
        succeeded();
        suspected = suspected && polledAt() - suspectedAt < 0;
        pollNowOnlyIf(suspected);
        if (before != null && !hasSamePlace(before, seen) && mapAskedAt != polledAt()) {
            mapNow = true;
            pollNow();
        }
    }

    /** Whether the node has the same role, and follows the same primary. */
    private static boolean hasSamePlace(Standing before, Standing now) {
        ReplicationInfo earlier = before.info();
        ReplicationInfo later = now.info();
        return before.role() == now.role()
                && (earlier == null || later == null || Objects.equals(earlier.primary(), later.primary()));
    }

    /** Polls at once, and again until a poll that was sent after this moment is answered. */
    public void suspect(long now) {
        suspected = true;
        suspectedAt = now;
        pollNow();
    }

    long mapAskedAt() {
        return mapAskedAt;
    }

    /** Has the next poll include the slot map. */
    void wantMap() {
        mapNow = true;
    }

    /** Whether the node takes no connection, or the last one was lost. That is worse than a late answer. */
    public boolean isDisconnected() {
        return tried() && link.connection() == null;
    }

    /** Whether its connection is new, and the first answer there is not overdue. */
    public boolean isAboutToIdentify() {
        return !identified && reachable();
    }

    /** Whether nothing has ever been heard from its address, not even a refusal. */
    public boolean unheard() {
        Problem problem = problem();
        return runId == null
                && !heard()
                && tried()
                && problem != null
                && problem.kind() == TopologyException.Kind.UNREACHABLE;
    }

    /** The id of its process; null until it has answered once. */
    public @Nullable String runId() {
        return runId;
    }

    public boolean suspected() {
        return suspected;
    }

    public @Nullable ReplicationInfo info() {
        return standing == null ? null : standing.info();
    }

    /** The promises that do not hold with this node as the primary; null if it was not asked. */
    public @Nullable Map<Promise, String> unkept() {
        return abilities == null ? null : abilities.unkept(info() != null);
    }

    /** How many connections the node had when its shard was last at rest. */
    public int connections() {
        return connections;
    }

    /** Whether it has said that it is a node of a Redis Cluster. */
    public boolean isOfCluster() {
        return ofCluster;
    }

    /** Whether so many connections in a row have found one process that the address hardly leads to others. */
    public boolean isOneServer() {
        return hasLanded(LANDINGS_OF_ONE_SERVER);
    }

    public void countLandingsAnew() {
        sameLandings = 0;
    }

    /** Whether this many connections in a row have found the same process. */
    public boolean hasLanded(int times) {
        return sameLandings >= times;
    }

    @Override
    void failed(Throwable why) {
        Deployment spoken = context.dialer().deployment();
        if (!spoken.isGreeted() && spoken.database() != 0 && !heard() && Problem.isClosing(why)) {
            String text = "it is a proxy that closes the connection at SELECT; use database 0";
            failed(new Problem(TopologyException.Kind.WRONG_SERVER, text, true));
        } else {
            super.failed(why);
        }
    }

    @Override
    long dialPause(int attempts, boolean urgent) {
        boolean inner = unheard()
                && context.deployment().mode() == Deployment.Mode.STANDALONE
                && !context.deployment().seeds().contains(address);
        long usual = super.dialPause(attempts, urgent);
        return inner && !urgent ? Math.max(usual, PollBudget.growing(attempts, LONGEST_PAUSE_IF_UNHEARD)) : usual;
    }

    /** The node's slot map; null until it has reported one. While the node is unreachable, this is its last answer. */
    public @Nullable ClusterNodes map() {
        return map;
    }

    /** The node's present slot map; null if the node does not answer. */
    public @Nullable ClusterReply slotMapReply() {
        return map == null || !reachable() ? null : new ClusterReply(address, map, mapAskedAt);
    }

    /**
     * The node's state as input of a decision. In a Redis Cluster a node counts as a primary only if its map says so too, since one of
     * the two replies may be a moment older than the other.
     */
    public NodeState state() {
        Role role = standing == null ? null : standing.role();
        if (standing != null && standing.told() == null && map != null) {
            role = map.myself().primary() ? Role.PRIMARY : Role.REPLICA;
        }
        boolean mapDisagrees = context.cluster()
                && role == Role.PRIMARY
                && (map == null || !map.myself().primary());
        return new NodeState(address, role, info(), reachable() && !mapDisagrees, askedAt, primarySince);
    }

    public Node node() {
        Problem problem = problem();
        return new Node(
                address,
                runId,
                info(),
                reachable(),
                problem == null ? null : problem.text(),
                version,
                promotable,
                problem == null ? ProblemCause.NONE : problem.cause());
    }

    /** See {@link Node#promotable}. */
    public void promotable(boolean whether) {
        promotable = whether;
    }

    @Override
    public void up(StatefulRedisConnection<String, String> connection) {
        super.up(connection);
        identified = false;
        placesOfHosts = null;
        mapNow = true;
    }
}
