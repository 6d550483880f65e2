package dev.lockstep.drill.internal.copy;

import dev.lockstep.local.LocalServer;
import io.lettuce.core.KeyScanCursor;
import io.lettuce.core.Range;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanCursor;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.cluster.SlotHash;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.ArrayOutput;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.CommandType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Reads all data of a deployment from its primaries, type by type, so that a drill can compare source and target. It uses only Lettuce, and
 * none of the product's code for copying or comparing. It skips the copy's checkpoint keys. Keys outside database 0 get a prefix, as in
 * {@code db1 key}.
 */
final class KeyspaceReader {
    /* Pipelining relies on Lettuce's auto-flush, because Lettuce sometimes ignores flushCommands() on a newly opened connection. */

    /**
     * The type, expiry and value of one key.
     *
     * @param expiresAtMillis its expiry in epoch milliseconds; -1 if it has none, -2 if the key is missing
     * @param elements its contents, in an order that is the same on every server
     */
    record KeyContent(String type, long expiresAtMillis, List<String> elements) {}

    private static final int SCAN_COUNT = 500;
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final String CHECKPOINT_PREFIX = "lockstep:ck:";
    private static final Pattern KEYSPACE_LINE = Pattern.compile("(?m)^db(\\d+):");
    /** Emulates PEXPIRETIME of KEYS[1] on servers that lack that command. */
    private static final String EXPIRY_TIME_SCRIPT =
            "local left = redis.call('PTTL', KEYS[1]) if left < 0 then return left end"
                    + " local now = redis.call('TIME') return now[1] * 1000 + math.floor(now[2] / 1000) + left";

    private static final KeyContent MISSING = new KeyContent("none", -2, List.of());

    /** Fields that are not data: a stream's storage, when consumers were last seen, and what servers before 7.2 do not replicate. */
    private static final Set<String> IGNORED_STREAM_FIELDS =
            Set.of("radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time", "entries-read", "lag");

    private KeyspaceReader() {}

    static Map<String, KeyContent> readAll(CopySide side) {
        Map<String, KeyContent> contents = new TreeMap<>();
        forEachDatabase(
                side,
                (connection, _, prefix) ->
                        contents.putAll(readDatabase(connection, side.supportsExpireTime(), prefix)));
        return contents;
    }

    /** Reads the connection's database, and puts the prefix before each key. */
    static Map<String, KeyContent> readDatabase(
            StatefulRedisConnection<String, String> connection, boolean supportsExpireTime, String prefix) {
        Map<String, KeyContent> contents = new HashMap<>();
        ScanCursor cursor = ScanCursor.INITIAL;
        do {
            KeyScanCursor<String> page = await(connection.async().scan(cursor, ScanArgs.Builder.limit(SCAN_COUNT)));
            List<String> keys = page.getKeys().stream().distinct().toList();
            read(supportsExpireTime, connection, keys, prefix, contents);
            cursor = page;
        } while (!cursor.isFinished());
        return contents;
    }

    static Map<String, KeyContent> readKeys(CopySide side, Collection<String> keys) {
        Map<String, KeyContent> contents = new HashMap<>();
        // Group the keys by the port of their primary. With a single shard, all keys go under the placeholder 0.
        Map<Integer, List<String>> keysByPort = keys.stream()
                .collect(Collectors.groupingBy(key -> side.shards() == 1
                        ? 0
                        : side.deployment().primary(SlotHash.getSlot(key)).port()));
        forEachDatabase(side, (connection, port, prefix) -> {
            List<String> localKeys = keysByPort.getOrDefault(side.shards() == 1 ? 0 : port, List.of()).stream()
                    .filter(key -> key.startsWith(prefix))
                    .map(key -> key.substring(prefix.length()))
                    .toList();
            read(side.supportsExpireTime(), connection, localKeys, prefix, contents);
        });
        return contents;
    }

    private interface DatabaseTask {
        /** @param prefix stands for the connection's database in the names of its keys */
        void read(StatefulRedisConnection<String, String> connection, int port, String prefix);
    }

    private static List<Integer> databases(LocalServer primary) {
        return KEYSPACE_LINE
                .matcher(String.valueOf(primary.command("INFO", "keyspace")))
                .results()
                .map(match -> Integer.valueOf(match.group(1)))
                .toList();
    }

    private static void forEachDatabase(CopySide side, DatabaseTask task) {
        RedisClient client = RedisClient.create();
        try {
            for (LocalServer primary : side.deployment().primaries()) {
                for (int database : databases(primary)) {
                    try (StatefulRedisConnection<String, String> connection = connect(client, primary, database)) {
                        task.read(connection, primary.port(), database == 0 ? "" : "db" + database + " ");
                    }
                }
            }
        } finally {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
        }
    }

    /** Bypasses any injected network faults. The client's shutdown closes the connection. */
    static StatefulRedisConnection<String, String> connect(RedisClient client, LocalServer server, int database) {
        RedisURI uri = RedisURI.builder()
                .withHost(server.host())
                .withPort(server.directPort())
                .withPassword(CopySide.PASSWORD.toCharArray())
                .withDatabase(database)
                .withTimeout(TIMEOUT)
                .build();
        return client.connect(StringCodec.UTF8, uri);
    }

    private static <T> T await(CompletionStage<T> reply) {
        return reply.toCompletableFuture()
                .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .join();
    }

    private static void read(
            boolean supportsExpireTime,
            StatefulRedisConnection<String, String> connection,
            List<String> candidates,
            String prefix,
            Map<String, KeyContent> into) {
        RedisAsyncCommands<String, String> node = connection.async();
        List<String> keys = candidates.stream()
                .filter(key -> !key.startsWith(CHECKPOINT_PREFIX))
                .toList();
        List<CompletionStage<String>> types =
                keys.stream().<CompletionStage<String>>map(node::type).toList();
        List<CompletionStage<Long>> expiries = keys.stream()
                .<CompletionStage<Long>>map(key -> supportsExpireTime
                        ? node.pexpiretime(key)
                        : node.<Long>eval(EXPIRY_TIME_SCRIPT, ScriptOutputType.INTEGER, key))
                .toList();
        List<CompletableFuture<List<String>>> elements = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            elements.add(readElements(node, keys.get(i), await(types.get(i))).toCompletableFuture());
        }
        for (int i = 0; i < keys.size(); i++) {
            KeyContent content = new KeyContent(await(types.get(i)), await(expiries.get(i)), await(elements.get(i)));
            // A key can expire between TYPE and PEXPIRETIME.
            if (!content.type().equals(MISSING.type()) && content.expiresAtMillis() != MISSING.expiresAtMillis()) {
                into.put(prefix + keys.get(i), content);
            }
        }
    }

    private static CompletionStage<List<String>> readElements(
            RedisAsyncCommands<String, String> node, String key, String type) {
        return switch (type) {
            case "string" -> node.get(key).thenApply(value -> List.of(String.valueOf(value)));
            case "list" -> node.lrange(key, 0, -1);
            case "set" ->
                node.smembers(key)
                        .thenApply(members -> members.stream().sorted().toList());
            case "zset" ->
                node.zrangeWithScores(key, 0, -1)
                        .thenApply(members -> members.stream()
                                .map(member -> member.getValue() + " = " + member.getScore())
                                .toList());
            case "hash" ->
                node.hgetall(key)
                        .thenApply(fields -> fields.entrySet().stream()
                                .map(field -> field.getKey() + " = " + field.getValue())
                                .sorted()
                                .toList());
            case "stream" ->
                node.xrange(key, Range.unbounded()).thenCombine(streamInfo(node, key), (entries, info) -> {
                    List<String> contents = new ArrayList<>();
                    entries.forEach(entry -> contents.add(entry.getId() + " " + new TreeMap<>(entry.getBody())));
                    contents.add(info);
                    return contents;
                });
            case "none" -> CompletableFuture.completedFuture(List.of());
            default -> throw new IllegalStateException("Unsupported key type: " + type);
        };
    }

    /** The stream's last IDs, its groups, and the consumers with their pending entries. */
    private static CompletionStage<String> streamInfo(RedisAsyncCommands<String, String> node, String stream) {
        return node.dispatch(
                        CommandType.XINFO,
                        new ArrayOutput<>(StringCodec.UTF8),
                        new CommandArgs<>(StringCodec.UTF8)
                                .add("STREAM")
                                .addKey(stream)
                                .add("FULL")
                                .add("COUNT")
                                .add(0))
                .thenApply(KeyspaceReader::formatStreamInfo);
    }

    private static String formatStreamInfo(List<?> elements) {
        StringBuilder text = new StringBuilder("[");
        for (int i = 0; i < elements.size(); i++) {
            Object element = elements.get(i);
            if (IGNORED_STREAM_FIELDS.contains(String.valueOf(element))) {
                i++; // skip the field's value too
            } else if (!(element instanceof List<?> part)) {
                text.append(element).append(' ');
            } else if (!isIdleConsumer(part)) {
                text.append(formatStreamInfo(part)).append(' ');
            }
        }
        return text.append(']').toString();
    }

    /**
     * Whether the fields describe a consumer without pending entries. Such consumers are ignored, because an XREADGROUP that finds nothing
     * can create one, and no server replicates that.
     */
    private static boolean isIdleConsumer(List<?> fields) {
        int pelCountIndex = fields.indexOf("pel-count");
        return fields.contains("seen-time")
                && pelCountIndex >= 0
                && String.valueOf(fields.get(pelCountIndex + 1)).equals("0");
    }
}
