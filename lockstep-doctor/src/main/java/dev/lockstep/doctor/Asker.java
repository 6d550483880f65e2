package dev.lockstep.doctor;

import dev.lockstep.topology.Deployment;
import dev.lockstep.topology.Equipment;
import dev.lockstep.topology.Node;
import dev.lockstep.topology.NodeAddress;
import dev.lockstep.topology.RedisCli;
import dev.lockstep.topology.SentinelView;
import dev.lockstep.topology.SlotTable;
import dev.lockstep.topology.TopologyWatcher;
import io.lettuce.core.RedisCommandExecutionException;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.CommandOutput;
import io.lettuce.core.output.MapOutput;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.output.StatusOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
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
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Asks single servers for what a topology does not tell, each on a connection that stays open until the watcher is closed. What
 * one refuses is remembered beside what it answers.
 */
final class Asker {

    private static final StringCodec UTF8 = StringCodec.UTF8;
    private static final int MOST_TRIES = 5;
    private static final Executor LATER = CompletableFuture.delayedExecutor(20, TimeUnit.MILLISECONDS);
    /** What sentinels send to data nodes in a failover, by its usual names. */
    private static final List<String> OF_SENTINELS =
            List.of("slaveof", "config", "client", "multi", "exec", "publish", "subscribe", "info", "script");

    private final Deployment deployment;
    private final TopologyWatcher watcher;
    private final RedisCli cli;
    private final Duration patience;
    private final Map<NodeAddress, CompletableFuture<StatefulRedisConnection<String, String>>> connections =
            new HashMap<>();

    Asker(Deployment deployment, TopologyWatcher watcher) {
        this.deployment = deployment;
        this.watcher = watcher;
        this.cli = RedisCli.of(deployment);
        this.patience = deployment.connectTimeout().multipliedBy(2);
    }

    /** One server that is asked some questions. */
    private record Talk(RedisAsyncCommands<String, String> server, Set<Ask> questions, Map<Ask, String> refused) {

        Talk(StatefulRedisConnection<String, String> connection, Set<Ask> questions) {
            this(connection.async(), questions, new ConcurrentHashMap<>());
        }

        /** The answer to one of the questions, or {@code otherwise}. */
        <T> CompletableFuture<T> ask(
                Ask question, T otherwise, Function<RedisAsyncCommands<String, String>, CompletionStage<T>> asked) {
            return questions.contains(question)
                    ? insist(asked, MOST_TRIES).exceptionally(failure -> {
                        refused.put(question, textOf(question, failure));
                        return otherwise;
                    })
                    : CompletableFuture.completedFuture(otherwise);
        }

        /** Lettuce may refuse a question for a moment after it has connected. A refusal of the server is an answer. */
        private <T> CompletableFuture<T> insist(
                Function<RedisAsyncCommands<String, String>, CompletionStage<T>> asked, int tries) {
            return asked.apply(server).toCompletableFuture().exceptionallyCompose(failure -> {
                if (tries == 1 || refusal(failure) != null) {
                    return CompletableFuture.failedFuture(failure);
                }
                return CompletableFuture.runAsync(() -> {}, LATER).thenCompose(now -> insist(asked, tries - 1));
            });
        }

        /** Those settings that the user may see; all of them if that is one of the questions. */
        CompletableFuture<Fields> settings(List<String> names) {
            if (questions.contains(Ask.SETTINGS)) {
                return ask(Ask.SETTINGS, Map.of(), server -> server.configGet("*"))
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

    private static String textOf(Ask question, Throwable failure) {
        String refusal = refusal(failure);
        return refusal == null
                ? text(failure)
                : refusal.startsWith("NOPERM") ? "its user lacks the permission " + question.right : refusal;
    }

    private static String text(Throwable failure) {
        Throwable cause = failure;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return cause instanceof TimeoutException ? "it did not answer in time" : String.valueOf(cause.getMessage());
    }

    /** What the server said; null if it was not that. */
    private static @Nullable String refusal(Throwable failure) {
        for (Throwable at = failure; at != null; at = at.getCause()) {
            if (at instanceof RedisCommandExecutionException) {
                return String.valueOf(at.getMessage());
            }
        }
        return null;
    }

    CompletableFuture<Server> server(Place where, Node node, Set<Ask> questions) {
        return connection(node.address(), watcher::connect)
                .thenCompose(open -> ask(where, node, new Talk(open, questions)))
                .orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(failure -> silent(where, node, text(failure)));
    }

    /** A data node that answers nothing. */
    Server silent(Place where, Node node, String why) {
        return Server.silent(node, cli, Told.nothing(where, why));
    }

    private CompletableFuture<StatefulRedisConnection<String, String>> connection(
            NodeAddress address,
            Function<NodeAddress, CompletionStage<StatefulRedisConnection<String, String>>> opener) {
        CompletableFuture<StatefulRedisConnection<String, String>> kept = connections.get(address);
        boolean usable = kept != null
                && kept.isDone()
                && !kept.isCompletedExceptionally()
                && kept.join().isOpen();
        if (kept != null && usable) {
            return kept;
        }
        CompletableFuture<StatefulRedisConnection<String, String>> opened =
                opener.apply(address).toCompletableFuture();
        connections.put(address, opened);
        return opened;
    }

    private CompletableFuture<Server> ask(Place where, Node node, Talk talk) {
        CompletableFuture<String> text = talk.ask(Ask.INFO, "", RedisAsyncCommands::info);
        CompletableFuture<Fields> info = text.thenApply(Fields::ofInfo);
        CompletableFuture<List<String>> users = talk.ask(Ask.USERS, List.of(), RedisAsyncCommands::aclList);
        CompletableFuture<Equipment> equipment = users.thenCombine(text, Equipment::new);
        CompletableFuture<Map<String, String>> libraries =
                info.thenCompose(told -> told.number("number_of_libraries", 0) > 0
                        ? talk.ask(Ask.FUNCTIONS, Map.of(), Asker::libraries)
                        : CompletableFuture.completedFuture(Map.of()));
        CompletableFuture<Fields> settings = info.thenCompose(told -> talk.settings(WriteCheck.undecided(told)));
        CompletableFuture<Long> ahead =
                talk.ask(Ask.CLOCK, 0L, server -> server.time().thenApply(Asker::ahead));
        CompletableFuture<Set<String>> unknown = talk.ask(
                Ask.COMMANDS,
                Set.of(),
                server ->
                        server.commandInfo(OF_SENTINELS.toArray(String[]::new)).thenApply(Asker::unknown));
        CompletableFuture<Optional<SlotTable>> slots = talk.ask(
                Ask.MAP,
                Optional.empty(),
                server -> server.clusterNodes().thenApply(map -> Optional.of(SlotTable.parse(map))));
        CompletableFuture<Boolean> shutOut = talk.ask(
                Ask.STATE,
                false,
                server -> server.clusterInfo().thenApply(state -> state.contains("cluster_state:fail")));
        return CompletableFuture.allOf(settings, equipment, libraries, ahead, unknown, slots, shutOut)
                .thenApply(done -> new Server(
                        node,
                        cli,
                        new Told(where, talk.refused()),
                        info.join(),
                        settings.join(),
                        equipment.join(),
                        text.join().isEmpty() ? Rights.UNKNOWN : Rights.of(deployment, users.join()),
                        libraries.join(),
                        0,
                        ahead.join(),
                        unknown.join(),
                        slots.join().orElse(null),
                        shutOut.join()));
    }

    private static CompletableFuture<Map<String, String>> libraries(RedisAsyncCommands<String, String> server) {
        CommandArgs<String, String> arguments =
                new CommandArgs<>(UTF8).add("LIST").add("WITHCODE");
        return server.dispatch(CommandType.FUNCTION, new NestedMultiOutput<>(UTF8), arguments)
                .toCompletableFuture()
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

    /** By how many milliseconds the server's clock is ahead; the way there and back is counted in. */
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

    CompletableFuture<Sentinel> sentinel(Place where, SentinelView view, Set<Ask> questions) {
        return connection(view.address(), watcher::connectToSentinel)
                .thenCompose(open -> ask(where, view, new Talk(open, questions)))
                .orTimeout(patience.toMillis(), TimeUnit.MILLISECONDS)
                .exceptionally(failure -> silent(where, view, text(failure)));
    }

    /** A sentinel that answers nothing. */
    Sentinel silent(Place where, SentinelView view, String why) {
        return new Sentinel(view, named(view), cli, Told.nothing(where, why), Fields.NONE, Fields.NONE, "");
    }

    private @Nullable NodeAddress named(SentinelView view) {
        return view.primary() == null ? null : watcher.known(view.primary());
    }

    private CompletableFuture<Sentinel> ask(Place where, SentinelView view, Talk talk) {
        String group = String.valueOf(deployment.primaryName());
        CompletableFuture<String> info = talk.ask(Ask.INFO, "", RedisAsyncCommands::info);
        CompletableFuture<Map<String, String>> master =
                talk.ask(Ask.GROUP, Map.of(), sentinel -> ask(sentinel, new MapOutput<>(UTF8), "MASTER", group));
        CompletableFuture<String> vote = talk.ask(
                Ask.VOTE,
                "",
                sentinel -> ask(sentinel, new StatusOutput<>(UTF8), "CKQUORUM", group)
                        .thenApply(yes -> "")
                        .exceptionallyCompose(failure -> {
                            String words = refusal(failure);
                            return words != null && words.startsWith("NOQUORUM")
                                    ? CompletableFuture.completedFuture(words)
                                    : CompletableFuture.failedFuture(failure); // which says nothing about the quorum
                        }));
        return CompletableFuture.allOf(info, master, vote)
                .thenApply(done -> new Sentinel(
                        view,
                        named(view),
                        cli,
                        new Told(where, talk.refused()),
                        Fields.ofInfo(info.join()),
                        new Fields(master.join()),
                        vote.join()));
    }

    private static <T> CompletableFuture<T> ask(
            RedisAsyncCommands<String, String> sentinel, CommandOutput<String, String, T> output, String... words) {
        CommandArgs<String, String> arguments = new CommandArgs<>(UTF8);
        for (String word : words) {
            arguments.add(word);
        }
        return sentinel.dispatch(CommandType.SENTINEL, output, arguments).toCompletableFuture();
    }
}
