package dev.lockstep.doctor;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.Equipment;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.RedisCli;
import dev.lockstep.topology.internal.SlotMigration;
import dev.lockstep.topology.internal.decide.SlotTable;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.output.StatusOutput;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Runs the health check's read-only queries (INFO, CONFIG GET, ACL LIST, ...) on one data node or sentinel. Failed queries are recorded in
 * the result, not thrown. Each connection stays open until the topology watcher is closed.
 */
final class ServerInspector {

    private static final StringCodec UTF8 = StringCodec.UTF8;
    /** The commands that sentinels send to data nodes in a failover. */
    private static final List<String> SENTINEL_COMMANDS =
            List.of("slaveof", "config", "client", "multi", "exec", "publish", "subscribe", "info", "script");

    /** The maximum number of connections made to a load-balanced address in order to reach the expected server. */
    private static final int MAX_CONNECT_ATTEMPTS = 20;

    private final TopologyWatcher watcher;
    private final RedisCli cli;
    private volatile boolean someNodeLacksConfig;
    private volatile boolean somePrimaryHasConfig;
    private final Map<NodeAddress, AdminConnection> connections = new HashMap<>();

    /** These nodes are not asked again, since each refusal would go into their {@code ACL LOG}. */
    private final Set<NodeAddress> refusingMigrationStatus = ConcurrentHashMap.newKeySet();

    ServerInspector(TopologyWatcher watcher) {
        this.watcher = watcher;
        this.cli = RedisCli.of(watcher.deployment());
    }

    /**
     * The queries to run on one connection, and their failures.
     *
     * @param errors the reason for each failed query
     * @param unsupported the failed queries whose commands the server lacks
     */
    private record QuerySession(
            RedisAsyncCommands<String, String> server,
            Set<Query> queries,
            Map<Query, Message> errors,
            Set<Query> unsupported) {

        QuerySession(RedisAsyncCommands<String, String> server, Set<Query> queries, Set<Query> unsupported) {
            this(server, queries, new ConcurrentHashMap<>(), unsupported);
        }

        /** Runs the query if it was requested. Yields {@code fallback} if it was not, or fails. */
        <T> CompletableFuture<T> run(
                Query query, T fallback, Function<RedisAsyncCommands<String, String>, CompletionStage<T>> command) {
            return queries.contains(query)
                    ? AdminConnection.withRetries(() -> command.apply(server)).exceptionally(failure -> {
                        errors.put(query, describeQueryFailure(query, failure));
                        if (ErrorReplies.isUnsupported(ErrorReplies.of(failure))) {
                            unsupported.add(query);
                        }
                        return fallback;
                    })
                    : CompletableFuture.completedFuture(fallback);
        }

        /** Reads all settings if that query was requested, else only the named ones, as far as permitted. */
        CompletableFuture<Fields> settings(List<String> names) {
            if (queries.contains(Query.SETTINGS)) {
                return run(Query.SETTINGS, Map.of(), server -> server.configGet("*"))
                        .thenApply(Fields::new);
            }
            CompletableFuture<Map<String, String>> all = CompletableFuture.completedFuture(Map.of());
            for (String name : names) {
                CompletableFuture<Map<String, String>> one =
                        server.configGet(name).toCompletableFuture().exceptionally(_ -> Map.of());
                all = all.thenCombine(one, (some, more) -> {
                    Map<String, String> merged = new HashMap<>(some);
                    merged.putAll(more);
                    return merged;
                });
            }
            return all.thenApply(Fields::new);
        }
    }

    private static Message describeQueryFailure(Query query, Throwable failure) {
        String error = ErrorReplies.of(failure);
        if (ErrorReplies.isUnsupported(error)) {
            return Message.of("doctor.unchecked.unsupported", query.command(), error);
        }
        if (error == null) {
            return describeFailure(failure);
        }
        return ErrorCode.of(error) == ErrorCode.NOPERM
                ? Message.of("doctor.unchecked.permission", query.permission)
                : Message.verbatim(error);
    }

    private static Message describeFailure(Throwable failure) {
        return Causes.find(failure, TimeoutException.class) != null
                ? Message.of("doctor.unchecked.timeout")
                : Causes.localizableRootMessage(failure);
    }

    CompletableFuture<Server> inspectDataNode(Location where, Node node, Set<Query> queries) {
        if (!watcher.deployment()
                .supportsHandshake()) { // a proxy that would close the connection on any of the queries
            return CompletableFuture.completedFuture(
                    unqueried(where, node, queries, Message.of("doctor.unchecked.data-only")));
        }
        return inspectDataNode(
                connection(node.address(), watcher::connect), where, node, queries, MAX_CONNECT_ATTEMPTS);
    }

    /** Queries the node. If the connection has reached a different server, as behind a load balancer, reconnects and tries again. */
    private CompletableFuture<Server> inspectDataNode(
            AdminConnection connection, Location where, Node node, Set<Query> queries, int attemptsLeft) {
        Set<Query> unsupported = ConcurrentHashMap.newKeySet();
        return connection
                .query(
                        open -> queryDataNode(where, node, new QuerySession(open, queries, unsupported)),
                        reason -> unreachable(where, node, reason))
                .thenCompose(server -> {
                    if (!node.reachable() || EndpointProbe.mayBeFrom(node, server.info())) {
                        if (unsupported.contains(Query.SETTINGS)) {
                            someNodeLacksConfig = true;
                        } else if (server.isPrimary()
                                && !server.settings().values().isEmpty()) {
                            somePrimaryHasConfig = true;
                        }
                        return CompletableFuture.completedFuture(server);
                    }
                    CompletableFuture<Void> _ = connection.close();
                    return attemptsLeft > 1
                            ? inspectDataNode(connection, where, node, queries, attemptsLeft - 1)
                            : CompletableFuture.completedFuture(
                                    unqueried(where, node, queries, Message.of("doctor.unchecked.other-server")));
                });
    }

    /** The result for a data node that is reachable, but cannot be queried. */
    private Server unqueried(Location where, Node node, Set<Query> queries, Message reason) {
        Map<Query, Message> errors = new HashMap<>();
        queries.forEach(query -> errors.put(query, reason));
        errors.keySet().removeAll(Set.of(Query.SENTINEL_CKQUORUM, Query.SENTINEL_MASTER));
        return Server.withoutReplies(node, cli, new QueryStatus(where, errors));
    }

    /**
     * Whether CONFIG seems unavailable, as on a managed service: a data node lacked it, and no primary has supported it. The result is kept
     * across checks, because not every check reads the settings.
     */
    boolean isConfigUnsupported() {
        return someNodeLacksConfig && !somePrimaryHasConfig;
    }

    Server unreachable(Location where, Node node, Message reason) {
        return Server.withoutReplies(node, cli, QueryStatus.allFailed(where, reason));
    }

    private AdminConnection connection(
            NodeAddress address,
            Function<NodeAddress, CompletionStage<StatefulRedisConnection<String, String>>> opener) {
        Duration timeout = watcher.deployment().connectTimeout().multipliedBy(2);
        return connections.computeIfAbsent(
                address,
                a -> new AdminConnection(
                        Message.verbatim(a.toString()),
                        () -> opener.apply(a),
                        timeout,
                        ServerInspector::describeFailure));
    }

    private CompletableFuture<Server> queryDataNode(Location where, Node node, QuerySession session) {
        CompletableFuture<String> infoText = session.run(Query.INFO, "", ServerInspector::info);
        CompletableFuture<Fields> info = infoText.thenApply(Fields::ofInfo);
        CompletableFuture<List<String>> users = session.run(Query.USERS, List.of(), RedisAsyncCommands::aclList);
        CompletableFuture<Equipment> usersAndModules = users.thenCombine(infoText, Equipment::new);
        CompletableFuture<Map<String, String>> libraries =
                info.thenCompose(fields -> fields.number("number_of_libraries", 0) > 0
                        ? session.run(Query.FUNCTIONS, Map.of(), ServerInspector::libraries)
                        : CompletableFuture.completedFuture(Map.of()));
        // Even if the settings were not requested, read the few that show whether the server rejects writes.
        CompletableFuture<Fields> settings =
                info.thenCompose(fields -> session.settings(WriteCheck.settingsNeededFor(fields)));
        CompletableFuture<Long> clockSkewMillis =
                session.run(Query.CLOCK, 0L, server -> server.time().thenApply(ServerInspector::clockSkewMillis));
        CompletableFuture<Set<String>> unknownCommands = session.run(
                Query.COMMANDS,
                Set.of(),
                server -> server.commandInfo(SENTINEL_COMMANDS.toArray(String[]::new))
                        .thenApply(ServerInspector::unknownCommands));
        CompletableFuture<Optional<SlotTable>> slots = session.run(
                Query.CLUSTER_NODES,
                Optional.empty(),
                server -> AdminConnection.dispatchForText(server, "CLUSTER", "NODES")
                        .thenApply(map -> Optional.of(SlotTable.parse(map))));
        CompletableFuture<Fields> clusterInfo = session.run(Query.CLUSTER_INFO, "", RedisAsyncCommands::clusterInfo)
                .thenApply(Fields::ofInfo);
        CompletableFuture<List<SlotMigration>> migrations = CompletableFuture.allOf(info, clusterInfo)
                .thenCompose(_ -> migrations(node.address(), session, info.join(), clusterInfo.join()));
        // The earlier INFO sample (Fields.NONE) and the write rate (0) are filled in later, when two samples are
        // compared.
        return CompletableFuture.allOf(
                        settings, usersAndModules, libraries, clockSkewMillis, unknownCommands, slots, migrations)
                .thenApply(_ -> new Server(
                        node,
                        cli,
                        new QueryStatus(where, session.errors()),
                        info.join(),
                        Fields.NONE,
                        settings.join(),
                        usersAndModules.join(),
                        infoText.join().isEmpty()
                                ? AccessLevel.UNKNOWN
                                : AccessLevel.of(watcher.deployment(), users.join()),
                        libraries.join(),
                        0,
                        clockSkewMillis.join(),
                        unknownCommands.join(),
                        slots.join().orElse(null),
                        clusterInfo.join().is("cluster_state", "fail"),
                        migrations.join()));
    }

    /** Yields none after a failure. They make only a note, so a user without this admin command gets no unchecked rule. */
    private CompletableFuture<List<SlotMigration>> migrations(
            NodeAddress node, QuerySession session, Fields info, Fields clusterInfo) {
        List<String> command = SlotMigration.statusCommand(info.version());
        if (command.isEmpty()
                || !session.queries().contains(Query.CLUSTER_INFO)
                || !info.is("role", "master")
                || clusterInfo.is("cluster_slot_migration_active_tasks", "0") // only Redis has this field
                || refusingMigrationStatus.contains(node)) {
            return CompletableFuture.completedFuture(List.of());
        }
        return AdminConnection.dispatch(session.server(), new NestedMultiOutput<>(UTF8), command.toArray(String[]::new))
                .thenApply(SlotMigration::parseRunning)
                .exceptionally(failure -> {
                    if (ErrorReplies.isUnsupportedOrDenied(ErrorReplies.of(failure))) {
                        refusingMigrationStatus.add(node);
                    }
                    return List.of();
                });
    }

    private static CompletableFuture<String> info(RedisAsyncCommands<String, String> server) {
        return AdminConnection.dispatchForText(server, "INFO");
    }

    private static CompletableFuture<Map<String, String>> libraries(RedisAsyncCommands<String, String> server) {
        return AdminConnection.dispatch(server, new NestedMultiOutput<>(UTF8), "FUNCTION", "LIST", "WITHCODE")
                .thenApply(reply -> {
                    Map<String, String> code = new HashMap<>();
                    for (Object library : reply) {
                        if (library instanceof List<?> fields) {
                            // Stripped, because code that was copied with redis-cli has an extra trailing newline.
                            code.put(
                                    valueAfter("library_name", fields),
                                    valueAfter("library_code", fields).strip());
                        }
                    }
                    return code;
                });
    }

    private static String valueAfter(String name, List<?> fields) {
        return String.valueOf(fields.get(fields.indexOf(name) + 1));
    }

    /** By how many milliseconds the server's clock is ahead; the network's delay is included. */
    private static long clockSkewMillis(List<String> time) {
        return Long.parseLong(time.get(0)) * 1_000 + Long.parseLong(time.get(1)) / 1_000 - System.currentTimeMillis();
    }

    /** The commands that the server lacks. COMMAND INFO returns a list, starting with the name, only for each command that exists. */
    private static Set<String> unknownCommands(List<Object> reply) {
        Set<String> unknownCommands = new HashSet<>(SENTINEL_COMMANDS);
        for (Object known : reply) {
            if (known instanceof List<?> traits && !traits.isEmpty()) {
                unknownCommands.remove(String.valueOf(traits.getFirst()));
            }
        }
        return unknownCommands;
    }

    CompletableFuture<Sentinel> inspectSentinel(SentinelView view, Set<Query> queries) {
        return connection(view.address(), watcher::connectToSentinel)
                .query(
                        open -> querySentinel(view, new QuerySession(open, queries, ConcurrentHashMap.newKeySet())),
                        reason -> unreachable(view, reason));
    }

    Sentinel unreachable(SentinelView view, Message reason) {
        QueryStatus status = QueryStatus.allFailed(Location.ofSentinel(view.address()), reason);
        return new Sentinel(view, namedPrimary(view), cli, status, Fields.NONE, Fields.NONE, "");
    }

    /** The primary that the sentinel names, under the address that the topology uses for that node; null if it names none. */
    private @Nullable NodeAddress namedPrimary(SentinelView view) {
        return view.primary() == null ? null : watcher.known(view.primary());
    }

    private CompletableFuture<Sentinel> querySentinel(SentinelView view, QuerySession session) {
        String group = String.valueOf(watcher.deployment().primaryName());
        CompletableFuture<String> info = session.run(Query.INFO, "", ServerInspector::info);
        CompletableFuture<Map<String, String>> master = session.run(
                Query.SENTINEL_MASTER,
                Map.of(),
                sentinel -> AdminConnection.dispatch(sentinel, new MapOutput<>(UTF8), "SENTINEL", "MASTER", group));
        CompletableFuture<String> quorumError = session.run(
                Query.SENTINEL_CKQUORUM,
                "",
                sentinel -> AdminConnection.dispatch(sentinel, new StatusOutput<>(UTF8), "SENTINEL", "CKQUORUM", group)
                        .thenApply(_ -> "")
                        .exceptionallyCompose(failure -> {
                            String error = ErrorReplies.of(failure);
                            return error != null && ErrorCode.of(error) == ErrorCode.NOQUORUM
                                    ? CompletableFuture.completedFuture(error)
                                    : CompletableFuture.failedFuture(failure); // which says nothing about the quorum
                        }));
        return CompletableFuture.allOf(info, master, quorumError)
                .thenApply(_ -> new Sentinel(
                        view,
                        namedPrimary(view),
                        cli,
                        new QueryStatus(Location.ofSentinel(view.address()), session.errors()),
                        Fields.ofInfo(info.join()),
                        new Fields(master.join()),
                        quorumError.join()));
    }
}
