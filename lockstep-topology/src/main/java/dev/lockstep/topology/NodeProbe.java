package dev.lockstep.topology;

import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.InfoText;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Polls one data node with {@code INFO replication}. In a Redis Cluster it adds {@code CLUSTER NODES} when the map may have changed. */
final class NodeProbe extends ServerProbe<StatefulRedisConnection<String, String>, NodeProbe.Answer> {

    private static final Logger LOG = LoggerFactory.getLogger(NodeProbe.class);

    private boolean suspected;
    private long suspectedAt;

    private @Nullable String runId;
    private @Nullable String version;
    private boolean identified;
    private @Nullable Problem problemOfMode;
    private @Nullable ReplicationInfo info;
    private long askedAt;
    private long primarySince;
    private boolean promotable = true;

    private @Nullable ClusterNodes map;
    private long mapAskedAt;
    private boolean mapNow = true;
    private PreferredHosts hosts = PreferredHosts.NONE;

    /** The nodes' addresses when {@link #hosts} was read; null if it must be read again. */
    private @Nullable Set<ClusterNodes.Place> placesOfHosts;

    NodeProbe(NodeAddress address, ProbeContext context) {
        super(
                address,
                context,
                ConnectionStyle.toDataNode(context.deployment()),
                () -> context.client()
                        .connectAsync(StringCodec.UTF8, context.deployment().dataNode(address)));
    }

    @Override
    CompletableFuture<Answer> ask(StatefulRedisConnection<String, String> connection, long now, boolean urgent) {
        RedisAsyncCommands<String, String> commands = connection.async();
        CompletableFuture<String> replication = AdminConnection.text(commands, "INFO", "replication");
        CompletableFuture<@Nullable String> server = identified
                ? CompletableFuture.completedFuture(null)
                : AdminConnection.text(commands, "INFO", "server").thenApply(text -> text);
        CompletableFuture<String> persistence = context.pace().countsChanges() && (urgent || suspected)
                ? AdminConnection.text(commands, "INFO", "persistence")
                : CompletableFuture.completedFuture("");
        boolean wanted = context.cluster() && (urgent || suspected || mapNow);
        CompletableFuture<@Nullable MapAnswer> nodes = wanted
                ? AdminConnection.text(commands, "CLUSTER", "NODES").handle(MapAnswer::new)
                : CompletableFuture.completedFuture(null);
        CompletableFuture<@Nullable PreferredHosts> preferred = wanted && placesOfHosts == null
                ? commands.clusterSlots().toCompletableFuture().handle(this::hosts)
                : CompletableFuture.completedFuture(null);
        return CompletableFuture.allOf(replication, persistence, server, nodes, preferred)
                .thenApply(done -> new Answer(
                        replication.join(), persistence.join(), server.join(), nodes.join(), preferred.join()));
    }

    record Answer(
            String replication,
            String persistence,
            @Nullable String server,
            @Nullable MapAnswer nodes,
            @Nullable PreferredHosts hosts) {}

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
        PreferredHosts told = PreferredHosts.parse(slots);
        return told.isEmpty() ? null : told;
    }

    @Override
    void answered(Answer answer) {
        if (answer.server() != null) {
            identify(new InfoText(answer.server()));
        }
        try {
            if (problemOfMode != null) {
                failed(problemOfMode);
            } else if (answer.nodes() != null && answer.nodes().refusal() != null) {
                failed(answer.nodes().refusal());
            } else {
                if (answer.nodes() != null && answer.nodes().text() != null) {
                    accept(ClusterNodes.parse(answer.nodes().text()), answer.hosts());
                }
                ReplicationInfo seen =
                        ReplicationInfo.parse(answer.replication()).translated(context::reached);
                accept(seen);
                report(seen, answer.persistence());
            }
        } catch (IllegalArgumentException e) {
            failed(new Problem(TopologyException.Kind.WRONG_SERVER, String.valueOf(e.getMessage()), true));
        }
    }

    private void report(ReplicationInfo seen, String persistence) {
        long changes = new InfoText(persistence).number("rdb_changes_since_last_save", -1);
        Duration took = Duration.ofNanos(context.clock().getAsLong() - polledAt());
        context.pace().answered(new NodeReport(address, seen, changes, took));
    }

    private void identify(InfoText text) {
        identified = true;
        String newRunId = text.field("run_id");
        if (newRunId != null && !newRunId.equals(runId)) {
            runId = newRunId;
            info = null;
        }
        String valkey = text.field("valkey_version");
        version = valkey != null ? "valkey " + valkey : "redis " + text.field("redis_version");
        String mode = text.field("redis_mode");
        // Valkey calls the field server_mode.
        problemOfMode = Problem.ofMode(mode != null ? mode : text.field("server_mode"), context.cluster());
    }

    private void accept(ClusterNodes told, @Nullable PreferredHosts preferred) {
        mapAskedAt = polledAt();
        mapNow = false;
        Set<ClusterNodes.Place> places = told.places();
        if (preferred != null) {
            hosts = context.shared().of(preferred);
            placesOfHosts = context.shared().of(places);
        } else if (!places.equals(placesOfHosts)) {
            placesOfHosts = null;
            mapNow = true;
        }
        ClusterNodes seen = told.reached(hosts, address, context.deployment().addressTranslation());
        // Most replies equal the last one, and an equal map needs no new decision.
        if (!seen.equals(map)) {
            map = new ClusterNodes(
                    seen.nodes().stream().map(context.shared()::of).toList());
        }
    }

    private void accept(ReplicationInfo seen) {
        long now = context.clock().getAsLong();
        ReplicationInfo before = info;
        boolean sameClaim = before != null
                && before.role() == Role.PRIMARY
                && before.position().history().equals(seen.position().history());
        if (seen.role() == Role.PRIMARY && !sameClaim) {
            primarySince = now;
        }
        context.histories().learn(seen);
        context.histories().learnRenaming(before, seen);
        info = seen;
        askedAt = polledAt();
        succeeded();
        suspected = suspected && polledAt() - suspectedAt < 0;
        pollNowOnlyIf(suspected);
        if (before != null && before.role() != seen.role() && mapAskedAt != polledAt()) {
            mapNow = true;
            pollNow();
        }
    }

    /** Polls at once, and again until a poll that was sent after this moment is answered. */
    void suspect(long now) {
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
    boolean deaf() {
        return tried() && link.connection() == null;
    }

    /** Whether nothing has ever been heard from its address, not even a refusal. */
    boolean unheard() {
        Problem problem = problem();
        return runId == null && tried() && problem != null && problem.kind() == TopologyException.Kind.UNREACHABLE;
    }

    /** The id of its process; null until it has answered once. */
    @Nullable
    String runId() {
        return runId;
    }

    boolean suspected() {
        return suspected;
    }

    @Nullable
    ReplicationInfo info() {
        return info;
    }

    /** The node's slot map; null until it has reported one. While the node is unreachable, this is its last answer. */
    @Nullable
    ClusterNodes map() {
        return map;
    }

    /** The node's present slot map; null if the node does not answer. */
    @Nullable
    ClusterReply word() {
        return map == null || !reachable() ? null : new ClusterReply(address, map, mapAskedAt);
    }

    /**
     * The node's state as input of a decision. In a Redis Cluster a node counts as a primary only if its map says so too, since one of
     * the two replies may be a moment older than the other.
     */
    NodeState state() {
        boolean primary = info != null && info.role() == Role.PRIMARY;
        boolean halved =
                context.cluster() && primary && (map == null || !map.myself().primary());
        return new NodeState(address, info, reachable() && !halved, askedAt, primarySince);
    }

    Node node() {
        Problem problem = problem();
        return new Node(
                address, runId, info, reachable(), problem == null ? null : problem.text(), version, promotable);
    }

    /** See {@link Node#promotable}. */
    void promotable(boolean whether) {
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
