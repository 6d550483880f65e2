package dev.lockstep.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.lockstep.local.LocalDeployment;
import dev.lockstep.local.LocalRedis;
import dev.lockstep.local.LocalServer;
import dev.lockstep.topology.internal.InfoText;
import dev.lockstep.topology.internal.KeySlot;
import io.lettuce.core.FlushMode;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.cluster.RedisAdvancedClusterAsyncCommandsImpl;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.async.RedisAdvancedClusterAsyncCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.json.JsonPath;
import io.lettuce.core.json.JsonValue;
import io.lettuce.core.json.arguments.JsonMsetArgs;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.protocol.CommandArgs;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Calls each method that Lettuce's cluster client routes or splits by itself, there and here, and compares the outcomes. The methods and
 * their arguments come by reflection, so that the test covers whichever release of Lettuce it runs with.
 */
@Tag("long")
@Timeout(180)
@Execution(ExecutionMode.SAME_THREAD)
class LettuceRoutingIT {

    /** On all three shards, and two of them in one slot. */
    private static final List<String> KEYS = List.of("a", "b", "c", "{a}2", "absent");

    /** These differ as docs/reference/differences.md says, or send no command. */
    private static final Set<String> DIFFERENT = Set.of("msetnx", "clientSetname", "shutdown", "getStatefulConnection");

    private static LocalDeployment redis;
    private static List<LocalServer> nodes;
    private static Lockstep lockstep;
    private static RedisClusterClient lettuce;
    private static RedisAdvancedClusterAsyncCommands<String, String> plain;

    @BeforeAll
    static void start() {
        redis = LocalRedis.cluster()
                .replicas(0)
                .nodeTimeout(Duration.ofSeconds(30))
                .config("lua-time-limit", "10")
                .start();
        nodes = redis.dataNodes();
        lockstep = Lockstep.connect(redis.uri());
        lettuce = RedisClusterClient.create(
                RedisURI.create(nodes.get(0).host(), nodes.get(0).port()));
        plain = lettuce.connect().async();
    }

    @AfterAll
    static void stop() {
        lettuce.shutdown();
        lockstep.close();
        redis.close();
    }

    private static Stream<Method> overridden() {
        return Stream.of(RedisAdvancedClusterAsyncCommandsImpl.class.getDeclaredMethods())
                .filter(method -> !method.isSynthetic() && !DIFFERENT.contains(method.getName()))
                .flatMap(method -> Stream.of(RedisAsyncCommands.class.getMethods())
                        .filter(api -> api.getName().equals(method.getName())
                                && Arrays.equals(api.getParameterTypes(), method.getParameterTypes()))
                        .limit(1))
                // Lettuce sends all search commands to any one node, so those that take only text stand for the others.
                .filter(method -> !method.getName().startsWith("ft")
                        || Stream.of(method.getParameterTypes()).allMatch(type -> type.isInstance("")));
    }

    @ParameterizedTest
    @MethodSource("overridden")
    void theOutcomeIsThatOfLettuce(Method method) throws Exception {
        List<Object> expected = outcome(plain, method);
        for (int i = 0; i < nodes.size(); i++) { // a call without a slot takes the shards in turn
            assertThat(outcome(lockstep.primary().async(), method))
                    .as("%s", method)
                    .isEqualTo(expected);
        }
    }

    /** The result, what was streamed, and what the servers hold afterwards. */
    private static List<Object> outcome(Object client, Method method) throws Exception {
        plain.flushall().get();
        plain.scriptFlush().get();
        List<String> scripts = List.of(plain.scriptLoad("return 0").get(), plain.digest("return 1"));
        for (String key : KEYS.subList(0, 4)) {
            plain.set(key, "old " + key).get();
        }
        nodes.forEach(node -> node.command("CONFIG", "RESETSTAT"));

        Set<String> streamed = new ConcurrentSkipListSet<>();
        List<Object> outcome = new ArrayList<>();
        try {
            outcome.add(result(client, method, streamed));
        } catch (ExecutionException e) {
            Matcher error = Pattern.compile("unknown command|NOTBUSY").matcher(e.getMessage());
            assertThat(error.find()).as("%s", e).isTrue();
            outcome.add(error.group());
            if (!method.getName().startsWith("ft")) {
                // Where the servers lack the command, their refusals still show how the call was split.
                nodes.forEach(node -> outcome.add(
                        new InfoText(String.valueOf(node.command("INFO", "errorstats"))).field("errorstat_ERR")));
            }
        }
        outcome.add(streamed);
        for (String key : KEYS) {
            outcome.add(plain.get(key).get() + (plain.ttl(key).get() > 0 ? " expires" : ""));
        }
        nodes.forEach(node -> outcome.add(node.command("SCRIPT", "EXISTS", scripts.get(0), scripts.get(1))));
        return outcome;
    }

    private static Object result(Object client, Method method, Set<String> streamed) throws Exception {
        Object result = invoke(client, method, ScanCursor.INITIAL, streamed);
        if (result instanceof ScanCursor first) {
            ScanCursor cursor = first;
            boolean continues = List.of(method.getParameterTypes()).contains(ScanCursor.class);
            while (true) {
                if (cursor instanceof KeyScanCursor<?> step) {
                    step.getKeys().forEach(key -> streamed.add(List.of(key).toString()));
                }
                if (cursor.isFinished()) {
                    return "finished";
                }
                cursor = (ScanCursor) invoke(
                        client,
                        continues ? method : RedisAsyncCommands.class.getMethod("scan", ScanCursor.class),
                        cursor,
                        streamed);
            }
        }
        if (method.getName().equals("randomkey")) {
            return KEYS.contains(result);
        }
        return result instanceof List<?> keys && !method.getName().matches("mget|jsonMGet") ? Set.copyOf(keys) : result;
    }

    private static Object invoke(Object client, Method method, ScanCursor cursor, Set<String> streamed)
            throws Exception {
        List<Object> arguments = new ArrayList<>();
        for (Class<?> type : method.getParameterTypes()) {
            arguments.add(type == ScanCursor.class ? cursor : argument(type, streamed));
        }
        Method own = client.getClass().getMethod(method.getName(), method.getParameterTypes());
        return ((Future<?>) own.invoke(client, arguments.toArray())).get();
    }

    private static Object argument(Class<?> type, Set<String> streamed) throws Exception {
        return switch (type.getSimpleName()) {
            case "Object[]" -> KEYS.toArray(String[]::new);
            case "Object", "String" -> "*";
            case "byte[]" -> "return 1".getBytes(UTF_8);
            case "int" -> KeySlot.of("a".getBytes(UTF_8));
            case "Map" -> Map.of("a", "1", "b", "NX", "{a}2", "3", "absent", "4");
            case "FlushMode" -> FlushMode.ASYNC;
            case "ScanArgs" -> ScanArgs.Builder.limit(100);
            case "JsonPath" -> JsonPath.ROOT_PATH;
            case "MSetExArgs" ->
                type.getMethod("ex", Duration.class)
                        .invoke(type.getConstructor().newInstance(), Duration.ofHours(1));
            case "List" -> {
                JsonValue one =
                        implement(JsonValue.class, (self, called, arguments) -> ByteBuffer.wrap(new byte[] {'1'}));
                yield KEYS.stream()
                        .<Object>map(key -> new JsonMsetArgs<>(key, JsonPath.ROOT_PATH, one))
                        .toList();
            }
            case "KeyStreamingChannel", "KeyValueStreamingChannel" ->
                implement(type, (self, called, arguments) -> streamed.add(Arrays.toString(arguments)));
            default -> throw new AssertionError("Lettuce routes a new method. Add a sample of " + type);
        };
    }

    private static <T> T implement(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static void send(String line) {
        String[] words = line.split(" ", -1);
        CommandArgs<String, String> arguments = new CommandArgs<>(StringCodec.UTF8);
        Stream.of(words).skip(1).forEach(arguments::add);
        lockstep.primary().sync().dispatch(new Keyword(words[0]), new NestedMultiOutput<>(StringCodec.UTF8), arguments);
    }

    @ParameterizedTest
    @ValueSource(strings = {"MSETNX a 1 b 2", "MSETEX 2 a 1 b 2 NX", "msetex 2 a 1 b 2 EX 5 xx", "MSET a 1 b"})
    void conditionalAndIncompleteWritesAcrossSlotsAreRefused(String line) {
        assertThatThrownBy(() -> send(line)).isInstanceOf(RefusedException.class);
    }

    @Test
    void eachPartOfAModulesCommandHasItsOwnKeysAndTheCommonArguments() {
        assertThatThrownBy(() -> send("JSON.MGET a b {a}2 path"))
                .isInstanceOfSatisfying(
                        PartlyFailedException.class,
                        failed -> assertThat(failed.failures())
                                .extracting(part -> part.why()
                                        .getMessage()
                                        .replaceAll(".*with: |[`',]", "")
                                        .strip())
                                .containsExactly("a {a}2 path", "b path"));
    }

    @Test
    void scriptKillReachesTheBusyShard() {
        var running = plain.eval("while true do end", ScriptOutputType.STATUS, "c");
        await().atMost(Duration.ofSeconds(30))
                .untilAsserted(
                        () -> assertThatThrownBy(() -> lockstep.primary().sync().get("c"))
                                .hasMessageStartingWith("BUSY"));
        assertThat(lockstep.primary().sync().scriptKill()).isEqualTo("OK");
        assertThatThrownBy(running::get).hasMessageContaining("killed");
    }
}
