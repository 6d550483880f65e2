package dev.lockstep.doctor;

import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.SlotTable;
import dev.lockstep.topology.TopologyWatcher;
import dev.lockstep.topology.internal.AdminConnection;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.ErrorReplies;
import dev.lockstep.topology.internal.InfoText;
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
 * Asks single servers for facts that a topology lacks. Each connection stays open until the watcher is closed. A server's refusals are
 * recorded beside its answers.
 */
final class Asker {

    private static final StringCodec UTF8 = StringCodec.UTF8;
    /** What sentinels send to data nodes in a failover, by its usual names. */
    private static final List<String> OF_SENTINELS =
            List.of("slaveof", "config", "client", "multi", "exec", "publish", "subscribe", "info", "script");

    /** How often an address that spreads its connections is dialled for the server that the topology has there. */
    private static final int MOST_DIALS = 20;

    private final TopologyWatcher watcher;
    private final RedisCli cli;
    private volatile boolean withoutConfig;
    private volatile boolean primaryWithConfig;
    private final Map<NodeAddress, AdminConnection> connections = new HashMap<>();

    Asker(TopologyWatcher watcher) {
        this.watcher = watcher;
        this.cli = RedisCli.of(watcher.deployment());
    }

    /**
     * One server that is asked some questions.
     *
     * @param refused why, for each question that it did not answer
     * @param notOffered those of the refused questions whose commands it lacks
     */
    private record Talk(
            RedisAsyncCommands<String, String> server,
            Set<Question> questions,
            Map<Question, String> refused,
            Set<Question> notOffered) {

        Talk(RedisAsyncCommands<String, String> server, Set<Question> questions, Set<Question> notOffered) {
            this(server, questions, new ConcurrentHashMap<>(), notOffered);
        }

        /** The answer to one of the questions, or {@code otherwise}. */
        <T> CompletableFuture<T> ask(
                Question question,
                T otherwise,
                Function<RedisAsyncCommands<String, String>, CompletionStage<T>> asked) {
            return questions.contains(question)
                    ? AdminConnection.retried(() -> asked.apply(server)).exceptionally(failure -> {
                        refused.put(question, textOf(question, failure));
                        if (ErrorReplies.isNotOffered(ErrorReplies.of(failure))) {
                            notOffered.add(question);
                        }
                        return otherwise;
                    })
                    : CompletableFuture.completedFuture(otherwise);
        }

        /** Those settings that the user may see; all of them if that is one of the questions. */
        CompletableFuture<Fields> settings(List<String> names) {
            if (questions.contains(Question.SETTINGS)) {
                return ask(Question.SETTINGS, Map.of(), server -> server.configGet("*"))
                        .thenApply(Fields::new);
            }
            CompletableFuture<Map<String, String>> all = CompletableFuture.completedFuture(Map.of());
            for (String name : names) {
                CompletableFuture<Map<String, String>> one =
                        server.configGet(name).toCompletableFuture().exceptionally(refusal -> Map.of());
                all = all.thenCombine(one, (some, more) -> {
                    Map<String, String> together = new HashMap<>(some);
                    together.putAll(more);
                    return together;
                });
            }
            return all.thenApply(Fields::new);
        }
    }

    private static String textOf(Question question, Throwable failure) {
        String refusal = ErrorReplies.of(failure);
        if (ErrorReplies.isNotOffered(refusal)) {
            return "it does not offer " + question.command() + ": " + refusal;
        }
        return refusal == null
                ? text(failure)
                : ErrorCode.of(refusal) == ErrorCode.NOPERM
                        ? "its user lacks the permission " + question.right
                        : refusal;
    }

    private static String text(Throwable failure) {
        return Causes.find(failure, TimeoutException.class) != null
                ? "it did not answer in time"
                : Causes.rootText(failure);
    }

    CompletableFuture<Server> server(Place where, Node node, Set<Question> questions) {
        if (!watcher.deployment().isGreeted()) { // a proxy that would close the connection at each of the questions
            return CompletableFuture.completedFuture(
                    unasked(where, node, questions, "it takes only commands for data, like a proxy"));
        }
        return server(connection(node.address(), watcher::connect), where, node, questions, MOST_DIALS);
    }

    /** The answers of another server would be blamed on this one, so a connection that has reached another is replaced. */
    private CompletableFuture<Server> server(
            AdminConnection connection, Place where, Node node, Set<Question> questions, int dials) {
        Set<Question> notOffered = ConcurrentHashMap.newKeySet();
        return connection
                .query(open -> ask(where, node, new Talk(open, questions, notOffered)), why -> silent(where, node, why))
                .thenCompose(server -> {
                    if (!node.reachable() || Landings.isOf(node, server.info())) {
                        if (notOffered.contains(Question.SETTINGS)) {
                            withoutConfig = true;
                        } else if (server.isPrimary()
                                && !server.settings().values().isEmpty()) {
                            primaryWithConfig = true;
                        }
                        return CompletableFuture.completedFuture(server);
                    }
                    CompletableFuture<Void> unused = connection.close();
                    return dials > 1
                            ? server(connection, where, node, questions, dials - 1)
                            : CompletableFuture.completedFuture(
                                    unasked(where, node, questions, "new connections reach another server"));
                });
    }

    /** A data node that answers the watcher, but cannot be asked these questions. */
    private Server unasked(Place where, Node node, Set<Question> questions, String why) {
        Map<Question, String> refused = new HashMap<>();
        questions.forEach(question -> refused.put(question, why));
        refused.keySet().removeAll(Set.of(Question.VOTE, Question.GROUP));
        return Server.silent(node, cli, new Answers(where, refused));
    }

    /** Whether a data node has lacked CONFIG, and no primary has offered it. The rules about the present do not ask that again. */
    boolean isWithoutConfig() {
        return withoutConfig && !primaryWithConfig;
    }

    /** A data node that answers nothing. */
    Server silent(Place where, Node node, String why) {
        return Server.silent(node, cli, Answers.nothing(where, why));
    }

    private AdminConnection connection(
            NodeAddress address,
            Function<NodeAddress, CompletionStage<StatefulRedisConnection<String, String>>> opener) {
        Duration timeout = watcher.deployment().connectTimeout().multipliedBy(2);
        return connections.computeIfAbsent(
                address, a -> new AdminConnection(a.toString(), () -> opener.apply(a), timeout, Asker::text));
    }

    private CompletableFuture<Server> ask(Place where, Node node, Talk talk) {
        CompletableFuture<String> text = talk.ask(Question.INFO, "", Asker::info);
        CompletableFuture<Fields> info = text.thenApply(Fields::ofInfo);
        CompletableFuture<List<String>> users = talk.ask(Question.USERS, List.of(), RedisAsyncCommands::aclList);
        CompletableFuture<Equipment> equipment = users.thenCombine(text, Equipment::new);
        CompletableFuture<Map<String, String>> libraries =
                info.thenCompose(fields -> fields.number("number_of_libraries", 0) > 0
                        ? talk.ask(Question.FUNCTIONS, Map.of(), Asker::libraries)
                        : CompletableFuture.completedFuture(Map.of()));
        CompletableFuture<Fields> settings = info.thenCompose(fields -> talk.settings(WriteCheck.undecided(fields)));
        CompletableFuture<Long> ahead =
                talk.ask(Question.CLOCK, 0L, server -> server.time().thenApply(Asker::ahead));
        CompletableFuture<Set<String>> unknown = talk.ask(
                Question.COMMANDS,
                Set.of(),
                server ->
                        server.commandInfo(OF_SENTINELS.toArray(String[]::new)).thenApply(Asker::unknown));
        CompletableFuture<Optional<SlotTable>> slots = talk.ask(
                Question.MAP,
                Optional.empty(),
                server -> AdminConnection.text(server, "CLUSTER", "NODES")
                        .thenApply(map -> Optional.of(SlotTable.parse(map))));
        CompletableFuture<Boolean> shutOut = talk.ask(
                Question.STATE,
                false,
                server -> server.clusterInfo()
                        .thenApply(state -> "fail".equals(new InfoText(state).field("cluster_state"))));
        return CompletableFuture.allOf(settings, equipment, libraries, ahead, unknown, slots, shutOut)
                .thenApply(done -> new Server(
                        node,
                        cli,
                        new Answers(where, talk.refused()),
                        info.join(),
                        Fields.NONE,
                        settings.join(),
                        equipment.join(),
                        text.join().isEmpty() ? Rights.UNKNOWN : Rights.of(watcher.deployment(), users.join()),
                        libraries.join(),
                        0,
                        ahead.join(),
                        unknown.join(),
                        slots.join().orElse(null),
                        shutOut.join()));
    }

    private static CompletableFuture<String> info(RedisAsyncCommands<String, String> server) {
        return AdminConnection.text(server, "INFO");
    }

    private static CompletableFuture<Map<String, String>> libraries(RedisAsyncCommands<String, String> server) {
        return AdminConnection.dispatch(server, new NestedMultiOutput<>(UTF8), "FUNCTION", "LIST", "WITHCODE")
                .thenApply(answer -> {
                    Map<String, String> code = new HashMap<>();
                    for (Object library : answer) {
                        if (library instanceof List<?> fields) {
                            // A copy by redis-cli ends with a further line break.
                            code.put(
                                    after("library_name", fields),
                                    after("library_code", fields).strip());
                        }
                    }
                    return code;
                });
    }

    private static String after(String name, List<?> fields) {
        return String.valueOf(fields.get(fields.indexOf(name) + 1));
    }

    /** By how many milliseconds the server's clock is ahead; the network's delay is included. */
    private static long ahead(List<String> time) {
        return Long.parseLong(time.get(0)) * 1_000 + Long.parseLong(time.get(1)) / 1_000 - System.currentTimeMillis();
    }

    /** The answer has a list for each command that is known, and nothing for the others. */
    private static Set<String> unknown(List<Object> answer) {
        Set<String> unknown = new HashSet<>(OF_SENTINELS);
        for (Object known : answer) {
            if (known instanceof List<?> traits && !traits.isEmpty()) {
                unknown.remove(String.valueOf(traits.get(0)));
            }
        }
        return unknown;
    }

    CompletableFuture<Sentinel> sentinel(Place where, SentinelView view, Set<Question> questions) {
        return connection(view.address(), watcher::connectToSentinel)
                .query(
                        open -> ask(where, view, new Talk(open, questions, ConcurrentHashMap.newKeySet())),
                        why -> silent(where, view, why));
    }

    /** A sentinel that answers nothing. */
    Sentinel silent(Place where, SentinelView view, String why) {
        return new Sentinel(view, named(view), cli, Answers.nothing(where, why), Fields.NONE, Fields.NONE, "");
    }

    private @Nullable NodeAddress named(SentinelView view) {
        return view.primary() == null ? null : watcher.known(view.primary());
    }

    private CompletableFuture<Sentinel> ask(Place where, SentinelView view, Talk talk) {
        String group = String.valueOf(watcher.deployment().primaryName());
        CompletableFuture<String> info = talk.ask(Question.INFO, "", Asker::info);
        CompletableFuture<Map<String, String>> master = talk.ask(
                Question.GROUP,
                Map.of(),
                sentinel -> AdminConnection.dispatch(sentinel, new MapOutput<>(UTF8), "SENTINEL", "MASTER", group));
        CompletableFuture<String> vote = talk.ask(
                Question.VOTE,
                "",
                sentinel -> AdminConnection.dispatch(sentinel, new StatusOutput<>(UTF8), "SENTINEL", "CKQUORUM", group)
                        .thenApply(yes -> "")
                        .exceptionallyCompose(failure -> {
                            String error = ErrorReplies.of(failure);
                            return error != null && ErrorCode.of(error) == ErrorCode.NOQUORUM
                                    ? CompletableFuture.completedFuture(error)
                                    : CompletableFuture.failedFuture(failure); // which says nothing about the quorum
                        }));
        return CompletableFuture.allOf(info, master, vote)
                .thenApply(done -> new Sentinel(
                        view,
                        named(view),
                        cli,
                        new Answers(where, talk.refused()),
                        Fields.ofInfo(info.join()),
                        new Fields(master.join()),
                        vote.join()));
    }
}
