package dev.lockstep.spring;

import static dev.lockstep.spring.Calls.b;

import java.time.Duration;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.function.ThrowingConsumer;
import org.springframework.data.domain.Range;
import org.springframework.data.geo.Circle;
import org.springframework.data.geo.Distance;
import org.springframework.data.geo.Point;
import org.springframework.data.redis.connection.BitFieldSubCommands;
import org.springframework.data.redis.connection.BitFieldSubCommands.BitFieldType;
import org.springframework.data.redis.connection.DataType;
import org.springframework.data.redis.connection.RedisListCommands.Direction;
import org.springframework.data.redis.connection.RedisStringCommands.BitOperation;
import org.springframework.data.redis.connection.SortParameters.Order;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.RecordId;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.connection.stream.StreamReadOptions;
import org.springframework.data.redis.connection.stream.StreamRecords;
import org.springframework.data.redis.core.Cursor;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.ScanOptions;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.query.SortQueryBuilder;
import org.springframework.data.redis.core.script.RedisScript;

/** What applications do with Spring Data Redis, by name: each begins on empty servers and returns what it saw. */
final class Operations {

    private static final Map<String, Function<StringRedisTemplate, Object>> ALL = new LinkedHashMap<>();

    private Operations() {}

    static void addTo(Map<String, ThrowingConsumer<Calls>> all) {
        ALL.forEach((name, operation) -> all.put(name, calls -> calls.see(() -> operation.apply(calls.template))));
    }

    private static void add(String name, Function<StringRedisTemplate, Object> operation) {
        ALL.put(name, operation);
    }

    private static List<Object> pipeline(
            StringRedisTemplate template, java.util.function.Consumer<RedisOperations<String, String>> calls) {
        return template.executePipelined(session(o -> {
            calls.accept(o);
            return null;
        }));
    }

    /** Calls that go over one connection. */
    private static SessionCallback<Object> session(Function<RedisOperations<String, String>, Object> calls) {
        return new SessionCallback<>() {
            @Override
            @SuppressWarnings("unchecked")
            public <K, V> Object execute(RedisOperations<K, V> operations) {
                return calls.apply((RedisOperations<String, String>) operations);
            }
        };
    }

    static {
        values();
        keys();
        hashes();
        lists();
        sets();
        sortedSets();
        streams();
        others();
        together();
    }

    private static void values() {
        add("set, get", t -> {
            t.opsForValue().set("a", "1");
            return List.of(
                    t.opsForValue().get("a"), String.valueOf(t.opsForValue().get("b")));
        });
        add("set with expiry", t -> {
            t.opsForValue().set("a", "1", Duration.ofMinutes(5));
            return t.getExpire("a") > 290;
        });
        add(
                "setIfAbsent, setIfPresent",
                t -> List.of(
                        t.opsForValue().setIfPresent("a", "0"),
                        t.opsForValue().setIfAbsent("a", "1"),
                        t.opsForValue().setIfAbsent("a", "2", Duration.ofMinutes(1)),
                        t.opsForValue().setIfPresent("a", "3"),
                        t.opsForValue().get("a")));
        add("getAndSet, getAndDelete, getAndExpire", t -> {
            t.opsForValue().set("a", "1");
            return List.of(
                    t.opsForValue().getAndSet("a", "2"),
                    t.opsForValue().getAndExpire("a", Duration.ofMinutes(1)),
                    t.opsForValue().getAndDelete("a"),
                    t.hasKey("a"));
        });
        add("multiSet, multiGet over slots", t -> {
            t.opsForValue().multiSet(Map.of("a", "1", "b", "2", "c", "3"));
            return t.opsForValue().multiGet(List.of("c", "none", "a", "b")).toString();
        });
        add(
                "multiSetIfAbsent in one slot",
                t -> List.of(
                        t.opsForValue().multiSetIfAbsent(Map.of("{s}a", "1", "{s}b", "2")),
                        t.opsForValue().multiSetIfAbsent(Map.of("{s}b", "1", "{s}c", "2"))));
        add("multiSetIfAbsent over slots", t -> t.opsForValue().multiSetIfAbsent(Map.of("a", "1", "b", "2")));
        add(
                "increment, decrement",
                t -> List.of(
                        t.opsForValue().increment("a"),
                        t.opsForValue().increment("a", 41),
                        t.opsForValue().increment("f", 1.5),
                        t.opsForValue().decrement("a", 2)));
        add("append, size, ranges", t -> {
            t.opsForValue().append("a", "hello");
            t.opsForValue().set("a", "J", 0);
            return List.of(t.opsForValue().size("a"), t.opsForValue().get("a", 0, 2));
        });
        add("bits", t -> {
            t.opsForValue().setBit("a", 7, true);
            return List.of(
                    t.opsForValue().getBit("a", 7),
                    t.opsForValue()
                            .bitField(
                                    "a",
                                    BitFieldSubCommands.create()
                                            .incr(BitFieldType.INT_8)
                                            .valueAt(0)
                                            .by(2)
                                            .get(BitFieldType.UINT_8)
                                            .valueAt(0)));
        });
        add("bitOp over slots", t -> {
            t.opsForValue().set("a", "a");
            t.opsForValue().set("b", "b");
            return t.execute(
                    connection -> connection.stringCommands().bitOp(BitOperation.OR, b("c"), b("a"), b("b")), true);
        });
        add("wrong type", t -> {
            t.opsForList().rightPush("a", "1");
            return t.opsForValue().increment("a");
        });
    }

    @SuppressWarnings("deprecation") // Spring Boot 3 has no successor
    private static void keys() {
        add("delete, unlink, exist over slots", t -> {
            t.opsForValue().multiSet(Map.of("a", "1", "b", "2", "c", "3", "d", "4"));
            return List.of(
                    t.countExistingKeys(List.of("a", "b", "x")),
                    t.delete(List.of("a", "b", "x")),
                    t.unlink(List.of("c", "y")),
                    t.delete("d"),
                    t.hasKey("d"));
        });
        add("keys", t -> {
            t.opsForValue().multiSet(Map.of("user:1", "1", "user:2", "2", "other", "3"));
            return t.keys("user:*");
        });
        add("scan", t -> {
            t.opsForValue().multiSet(Map.of("user:1", "1", "user:2", "2", "other", "3"));
            try (Cursor<String> cursor =
                    t.scan(ScanOptions.scanOptions().match("user:*").build())) {
                return cursor.stream().collect(Collectors.toSet());
            }
        });
        add("expire, persist, expiry", t -> {
            t.opsForValue().set("a", "1");
            return List.of(
                    t.getExpire("a"),
                    t.expire("a", Duration.ofMinutes(2)),
                    t.getExpire("a", TimeUnit.MINUTES) >= 1,
                    t.persist("a"),
                    t.getExpire("a"),
                    t.getExpire("none"));
        });
        add("rename over slots", t -> {
            t.opsForValue().set("a", "1");
            t.rename("a", "b");
            return List.of(t.hasKey("a"), t.opsForValue().get("b"), t.renameIfAbsent("b", "c"));
        });
        add("rename in one slot", t -> {
            t.opsForValue().set("{s}a", "1");
            t.rename("{s}a", "{s}b");
            return t.opsForValue().get("{s}b");
        });
        add("type, dump, restore, copy", t -> {
            t.opsForValue().set("{s}a", "1");
            byte[] dump = t.dump("{s}a");
            t.restore("{s}b", dump, 0, TimeUnit.SECONDS);
            return List.of(t.type("{s}b"), t.copy("{s}b", "{s}c", false), t.type("none") == DataType.NONE);
        });
        add("sort", t -> {
            t.opsForList().rightPushAll("a", "3", "1", "2");
            return t.sort(SortQueryBuilder.sort("a").order(Order.DESC).build());
        });
        add("random key of nothing", t -> String.valueOf(t.randomKey()));
        add("size, flush", t -> {
            t.opsForValue().multiSet(Map.of("a", "1", "b", "2", "c", "3"));
            Long size = t.execute(connection -> connection.serverCommands().dbSize(), true);
            t.execute(
                    connection -> {
                        connection.serverCommands().flushDb();
                        return null;
                    },
                    true);
            return List.of(size, t.hasKey("a"));
        });
        add("object encoding", t -> {
            t.opsForValue().set("a", "1");
            return t.execute(connection -> connection.keyCommands().encodingOf(b("a")), true);
        });
        add("a blank key", t -> t.opsForValue().get(""));
    }

    private static void hashes() {
        add("hash", t -> {
            t.opsForHash().putAll("h", Map.of("a", "1", "b", "2"));
            t.opsForHash().put("h", "c", "3");
            return List.of(
                    t.opsForHash().entries("h"),
                    t.opsForHash().get("h", "a"),
                    t.opsForHash().multiGet("h", List.of("b", "c")),
                    t.opsForHash().putIfAbsent("h", "c", "4"),
                    t.opsForHash().increment("h", "a", 5),
                    t.opsForHash().delete("h", "b", "x"),
                    t.opsForHash().hasKey("h", "b"),
                    t.opsForHash().size("h"),
                    t.opsForHash().lengthOfValue("h", "a"),
                    t.opsForHash().keys("h"));
        });
        add("hash scan", t -> {
            t.opsForHash().putAll("h", Map.of("a", "1", "b", "2"));
            try (var cursor = t.opsForHash().scan("h", ScanOptions.NONE)) {
                return cursor.stream().map(Object::toString).collect(Collectors.toSet());
            }
        });
    }

    private static void lists() {
        add("list", t -> {
            t.opsForList().rightPushAll("l", "a", "b", "c", "b");
            t.opsForList().leftPush("l", "0");
            t.opsForList().set("l", 1, "A");
            t.opsForList().rightPush("l", "b", "B");
            return List.of(
                    t.opsForList().range("l", 0, -1),
                    t.opsForList().size("l"),
                    t.opsForList().index("l", 1),
                    t.opsForList().indexOf("l", "b"),
                    t.opsForList().remove("l", 1, "b"),
                    t.opsForList().leftPop("l"),
                    t.opsForList().rightPop("l"),
                    t.opsForList().leftPop("l", 2));
        });
        add("list move in one slot", t -> {
            t.opsForList().rightPushAll("{s}l", "a", "b");
            return List.of(
                    t.opsForList().move("{s}l", Direction.first(), "{s}m", Direction.last()),
                    t.opsForList().rightPopAndLeftPush("{s}l", "{s}m"),
                    t.opsForList().range("{s}m", 0, -1));
        });
        add("blocking pop", t -> {
            t.opsForList().rightPush("l", "a");
            return Arrays.asList(
                    t.opsForList().leftPop("l", Duration.ofSeconds(1)),
                    t.opsForList().rightPop("l", Duration.ofSeconds(1)));
        });
        add("trim", t -> {
            t.opsForList().rightPushAll("l", "a", "b", "c");
            t.opsForList().trim("l", 1, 1);
            return t.opsForList().range("l", 0, -1);
        });
    }

    private static void sets() {
        add(
                "set members",
                t -> List.of(
                        t.opsForSet().add("s", "a", "b", "c"),
                        t.opsForSet().members("s"),
                        t.opsForSet().isMember("s", "a"),
                        t.opsForSet().isMember("s", "a", "x"),
                        t.opsForSet().remove("s", "a"),
                        t.opsForSet().size("s"),
                        new java.util.HashSet<>(t.opsForSet().pop("s", 5))));
        add("union, intersection, difference over slots", t -> {
            t.opsForSet().add("a", "1", "2", "3");
            t.opsForSet().add("b", "3", "4");
            return List.of(
                    t.opsForSet().union("a", "b"),
                    t.opsForSet().intersect("a", "b"),
                    t.opsForSet().difference("a", "b"),
                    t.opsForSet().unionAndStore("a", "b", "c"),
                    t.opsForSet().members("c"));
        });
        add("move between sets over slots", t -> {
            t.opsForSet().add("a", "1");
            return List.of(t.opsForSet().move("a", "1", "b"), t.opsForSet().members("b"));
        });
    }

    private static void sortedSets() {
        add("sorted set", t -> {
            t.opsForZSet().add("z", "a", 1);
            t.opsForZSet().add("z", "b", 2);
            t.opsForZSet().add("z", "c", 3);
            return List.of(
                    t.opsForZSet().range("z", 0, -1).toString(),
                    t.opsForZSet().reverseRangeWithScores("z", 0, 0),
                    t.opsForZSet().rangeByScore("z", 2, 3),
                    t.opsForZSet().incrementScore("z", "a", 5),
                    t.opsForZSet().rank("z", "a"),
                    t.opsForZSet().score("z", "a", "none").toString(),
                    t.opsForZSet().count("z", 2, 3),
                    t.opsForZSet().popMin("z"),
                    t.opsForZSet().removeRange("z", 0, 0),
                    t.opsForZSet().zCard("z"));
        });
        add("sorted set union in one slot", t -> {
            t.opsForZSet().add("{s}a", "x", 1);
            t.opsForZSet().add("{s}b", "x", 2);
            return t.opsForZSet().unionWithScores("{s}a", "{s}b");
        });
    }

    @SuppressWarnings("unchecked")
    private static void streams() {
        add("stream", t -> {
            t.opsForStream()
                    .add(StreamRecords.string(Map.of("k", "v"))
                            .withStreamKey("x")
                            .withId(RecordId.of("1-1")));
            t.opsForStream()
                    .add(StreamRecords.string(Map.of("k", "w"))
                            .withStreamKey("x")
                            .withId(RecordId.of("2-1")));
            t.opsForStream().createGroup("x", ReadOffset.from("0"), "g");
            var read = t.opsForStream()
                    .read(
                            Consumer.from("g", "c"),
                            StreamReadOptions.empty().count(1),
                            StreamOffset.create("x", ReadOffset.lastConsumed()));
            return List.of(
                    t.opsForStream().range("x", Range.unbounded()),
                    read,
                    t.opsForStream().pending("x", "g").getTotalPendingMessages(),
                    t.opsForStream().acknowledge("x", "g", "1-1"),
                    t.opsForStream().size("x"),
                    t.opsForStream().trim("x", 1),
                    t.opsForStream().delete("x", "2-1"));
        });
        add("stream read that waits", t -> {
            t.opsForStream()
                    .add(StreamRecords.string(Map.of("k", "v"))
                            .withStreamKey("x")
                            .withId(RecordId.of("1-1")));
            return t.opsForStream()
                    .read(StreamReadOptions.empty().block(Duration.ofSeconds(1)), StreamOffset.fromStart("x"));
        });
    }

    private static void others() {
        add("geo", t -> {
            t.opsForGeo().add("g", new Point(13.361389, 38.115556), "Palermo");
            t.opsForGeo().add("g", new Point(15.087269, 37.502669), "Catania");
            return List.of(
                    t.opsForGeo().distance("g", "Palermo", "Catania").getValue() > 166_000,
                    t.opsForGeo()
                            .radius("g", new Circle(new Point(15, 37), new Distance(200_000)))
                            .getContent()
                            .size());
        });
        add(
                "hyperloglog over slots",
                t -> List.of(
                        t.opsForHyperLogLog().add("a", "1", "2"),
                        t.opsForHyperLogLog().add("b", "2", "3"),
                        t.opsForHyperLogLog().size("a"),
                        t.opsForHyperLogLog().size("{s}a", "{s}b")));
        add(
                "script",
                t -> t.execute(
                        RedisScript.of(
                                "redis.call('SET', KEYS[1], ARGV[1]); return redis.call('GET', KEYS[1])", String.class),
                        List.of("a"),
                        "7"));
        add(
                "a script that fails",
                t -> t.execute(RedisScript.of("return redis.call('NONSENSE')", String.class), List.of("a")));
        add("publish to nobody", t -> t.convertAndSend("news", "hello"));
        add("any command", t -> t.execute(connection -> connection.execute("ECHO", b("hi")), true));
        add("ping", t -> t.execute(connection -> connection.ping(), true));
        add(
                "select",
                t -> t.execute(
                        connection -> {
                            connection.select(1);
                            return null;
                        },
                        true));
        add("set configuration, and read it", t -> {
            t.execute(
                    connection -> {
                        connection.serverCommands().setConfig("hash-max-listpack-entries", "100");
                        return null;
                    },
                    true);
            return t.execute(connection -> connection.serverCommands().getConfig("hash-max-listpack-entries"), true)
                    .toString()
                    .contains("100");
        });
    }

    private static void together() {
        add(
                "pipeline",
                t -> pipeline(t, o -> {
                    o.opsForValue().set("a", "1");
                    o.opsForValue().increment("a");
                    o.opsForValue().get("a");
                    o.opsForHash().put("h", "x", "y");
                    o.opsForHash().entries("h");
                    o.hasKey("none");
                }));
        add(
                "transaction",
                t -> t.execute(session(o -> {
                    o.multi();
                    o.opsForValue().set("{s}a", "1");
                    o.opsForValue().increment("{s}a");
                    o.opsForSet().add("{s}b", "x");
                    return o.exec();
                })));
        add(
                "discard",
                t -> t.execute(session(o -> {
                    o.multi();
                    o.opsForValue().set("a", "1");
                    o.discard();
                    return o.hasKey("a");
                })));
        add(
                "watch that fails",
                t -> t.execute(session(o -> {
                    o.opsForValue().set("a", "1");
                    o.watch("a");
                    t.opsForValue().set("a", "2"); // somebody else
                    String seen = o.opsForValue().get("a");
                    o.multi();
                    o.opsForValue().set("a", "3");
                    List<Object> result = o.exec();
                    return List.of(
                            seen,
                            result == null || result.isEmpty(),
                            t.opsForValue().get("a"));
                })));
        add(
                "watch that succeeds, twice",
                t -> t.execute(session(o -> {
                    o.opsForValue().set("a", "1");
                    for (int i = 0; i < 2; i++) {
                        o.watch("a");
                        String seen = o.opsForValue().get("a");
                        o.multi();
                        o.opsForValue().set("a", seen + i);
                        o.exec();
                    }
                    return o.opsForValue().get("a");
                })));
    }
}
