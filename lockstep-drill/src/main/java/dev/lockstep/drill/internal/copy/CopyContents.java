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
 * Reads all data of a deployment from its primaries, type by type. It uses only Lettuce, and none of the product's code for copying or
 * comparing. It skips the checkpoints of a copy. Outside database 0, it names a key such as {@code db1 key}.
 */
final class CopyContents {
    /* It leaves flushing to Lettuce, which now and then ignores flushCommands() on a connection that it has just opened. */

    /**
     * One key.
     *
     * @param expires its time of expiry in milliseconds; -1 if it has none
     * @param elements its contents, in an order that is the same on every server
     */
    record Held(String type, long expires, List<String> elements) {}

    private static final int PAGE = 500;
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final String CHECKPOINTS = "lockstep:ck:";
    private static final Pattern DATABASE = Pattern.compile("(?m)^db(\\d+):");
    private static final String EXPIRY_TIME =
            "local left = redis.call('PTTL', KEYS[1]) if left < 0 then return left end"
                    + " local now = redis.call('TIME') return now[1] * 1000 + math.floor(now[2] / 1000) + left";
    private static final Held NONE = new Held("none", -2, List.of());

    /** Fields that are not data: a stream's storage, when consumers were last seen, and what servers before 7.2 do not replicate. */
    private static final Set<String> NOT_DATA =
            Set.of("radix-tree-keys", "radix-tree-nodes", "seen-time", "active-time", "entries-read", "lag");

    private CopyContents() {}

    /** Everything, by key. */
    static Map<String, Held> of(CopySide side) {
        Map<String, Held> all = new TreeMap<>();
        onEach(side, (connection, port, prefix) -> {
            ScanCursor cursor = ScanCursor.INITIAL;
            do {
                KeyScanCursor<String> page = await(connection.async().scan(cursor, ScanArgs.Builder.limit(PAGE)));
                read(side, connection, page.getKeys().stream().distinct().toList(), prefix, all);
                cursor = page;
            } while (!cursor.isFinished());
        });
        return all;
    }

    /** These keys only. */
    static Map<String, Held> of(CopySide side, Collection<String> keys) {
        Map<String, Held> all = new HashMap<>();
        Map<Integer, List<String>> bySlot = keys.stream()
                .collect(Collectors.groupingBy(key -> side.shards() == 1
                        ? 0
                        : side.deployment().primary(SlotHash.getSlot(key)).port()));
        onEach(side, (connection, port, prefix) -> {
            List<String> here = bySlot.getOrDefault(side.shards() == 1 ? 0 : port, List.of()).stream()
                    .filter(key -> key.startsWith(prefix))
                    .map(key -> key.substring(prefix.length()))
                    .toList();
            read(side, connection, here, prefix, all);
        });
        return all;
    }

    private interface OnNode {
        /** @param prefix stands for the connection's database in the names of its keys */
        void read(StatefulRedisConnection<String, String> connection, int port, String prefix);
    }

    private static List<Integer> databases(LocalServer primary) {
        return DATABASE.matcher(String.valueOf(primary.command("INFO", "keyspace")))
                .results()
                .map(found -> Integer.valueOf(found.group(1)))
                .toList();
    }

    private static void onEach(CopySide side, OnNode task) {
        RedisClient client = RedisClient.create();
        try {
            side.deployment()
                    .primaries()
                    .forEach(primary -> databases(primary).forEach(database -> {
                        RedisURI uri = RedisURI.builder()
                                .withHost(primary.host())
                                .withPort(primary.directPort())
                                .withPassword(CopySide.PASSWORD.toCharArray())
                                .withDatabase(database)
                                .withTimeout(TIMEOUT)
                                .build();
                        try (StatefulRedisConnection<String, String> connection =
                                client.connect(StringCodec.UTF8, uri)) {
                            task.read(connection, primary.port(), database == 0 ? "" : "db" + database + " ");
                        }
                    }));
        } finally {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
        }
    }

    private static <T> T await(CompletionStage<T> reply) {
        return reply.toCompletableFuture()
                .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                .join();
    }

    private static void read(
            CopySide side,
            StatefulRedisConnection<String, String> connection,
            List<String> found,
            String prefix,
            Map<String, Held> into) {
        RedisAsyncCommands<String, String> node = connection.async();
        List<String> keys =
                found.stream().filter(key -> !key.startsWith(CHECKPOINTS)).toList();
        List<CompletionStage<String>> types =
                keys.stream().<CompletionStage<String>>map(node::type).toList();
        List<CompletionStage<Long>> expiries = keys.stream()
                .<CompletionStage<Long>>map(key -> side.reportsExpiryTimes()
                        ? node.pexpiretime(key)
                        : node.<Long>eval(EXPIRY_TIME, ScriptOutputType.INTEGER, key))
                .toList();
        List<CompletableFuture<List<String>>> elements = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            elements.add(elements(node, keys.get(i), await(types.get(i))).toCompletableFuture());
        }
        for (int i = 0; i < keys.size(); i++) {
            Held held = new Held(await(types.get(i)), await(expiries.get(i)), await(elements.get(i)));
            // A key can expire between TYPE and PEXPIRETIME.
            if (!held.type().equals(NONE.type()) && held.expires() != NONE.expires()) {
                into.put(prefix + keys.get(i), held);
            }
        }
    }

    private static CompletionStage<List<String>> elements(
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
                    List<String> all = new ArrayList<>();
                    entries.forEach(entry -> all.add(entry.getId() + " " + new TreeMap<>(entry.getBody())));
                    all.add(info);
                    return all;
                });
            case "none" -> CompletableFuture.completedFuture(List.of());
            default -> throw new IllegalStateException("Cannot read a " + type);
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
                .thenApply(CopyContents::text);
    }

    private static String text(List<?> elements) {
        StringBuilder text = new StringBuilder("[");
        for (int i = 0; i < elements.size(); i++) {
            Object element = elements.get(i);
            if (NOT_DATA.contains(String.valueOf(element))) {
                i++; // skip the field's value too
            } else if (!(element instanceof List<?> part)) {
                text.append(element).append(' ');
            } else if (!isIdleConsumer(part)) {
                text.append(text(part)).append(' ');
            }
        }
        return text.append(']').toString();
    }

    /** A read that finds nothing can create a consumer without pending entries, and no server replicates that. */
    private static boolean isIdleConsumer(List<?> facts) {
        int count = facts.indexOf("pel-count");
        return facts.contains("seen-time")
                && count >= 0
                && String.valueOf(facts.get(count + 1)).equals("0");
    }
}
