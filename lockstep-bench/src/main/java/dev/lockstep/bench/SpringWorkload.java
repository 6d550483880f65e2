package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.springframework.data.domain.Range;
import org.springframework.data.geo.Point;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.ScanOptions;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.ZSetOperations.TypedTuple;
import org.springframework.data.redis.core.script.RedisScript;

/**
 * One benchmarked operation of a Spring Data Redis application.
 *
 * @param setUp writes the data that the operation needs, and returns the operation
 */
record SpringWorkload(String name, Function<SpringContender, Operation> setUp) {

    /** One repetition. It throws if it gets a wrong result. */
    interface Operation {
        void run() throws IOException, InterruptedException, ExecutionException;
    }

    private static final String KEY = "key";

    private static SpringWorkload of(String name, Function<StringRedisTemplate, Operation> setUp) {
        return new SpringWorkload(name, application -> setUp.apply(application.redis));
    }

    static SpringWorkload transaction(int size) {
        return of(
                format("`MULTI` of %,d `SET`s", size),
                redis -> () -> expect(size, redis.execute(inSession(() -> multi(redis, size)))));
    }

    static SpringWorkload checkAndSet() {
        return of(
                "`WATCH`, `GET`, and `MULTI` of 1 `SET`",
                redis -> () -> expect(1, redis.execute(inSession(() -> {
                    redis.watch("k0");
                    redis.opsForValue().get("k0");
                    return multi(redis, 1);
                }))));
    }

    static SpringWorkload pipelinedTransactions(int size) {
        return of(
                format("%,d transactions in a pipeline", size), redis -> pipelined(redis, size, i -> multi(redis, 2)));
    }

    /** Concurrent queue consumers. Each takes 20 jobs from a prefilled list, and spends up to 20 ms on a job. */
    static SpringWorkload workers(int count) {
        return new SpringWorkload(format("%,d `BLPOP` workers", count), application -> {
            var lists = application.redis.opsForList();
            List<Callable<Integer>> workers = IntStream.range(0, count)
                    .<Callable<Integer>>mapToObj(worker -> () -> {
                        for (int job = 0; job < 20; job++) {
                            Objects.requireNonNull(lists.leftPop(KEY, Duration.ofSeconds(10)));
                            Thread.sleep((worker + 7L * job) % 20);
                        }
                        return worker;
                    })
                    .toList();
            return () -> {
                lists.rightPushAll(KEY, keys(20 * count));
                for (Future<Integer> done : application.threads.invokeAll(workers)) {
                    done.get();
                }
            };
        });
    }

    static SpringWorkload hash(int size) {
        return of(format("`HGETALL` of %,d", size), redis -> {
            redis.opsForHash().putAll(KEY, entries(size));
            return () -> expect(size, redis.opsForHash().entries(KEY).keySet());
        });
    }

    static SpringWorkload set(int bytes) {
        String value = "v".repeat(bytes);
        return of(
                format("`SET` of %,d bytes", bytes),
                redis -> () -> redis.opsForValue().set(KEY, value));
    }

    static SpringWorkload cacheMiss(boolean sync) {
        AtomicLong ids = new AtomicLong();
        return sync
                ? new SpringWorkload(
                        "`@Cacheable(sync = true)` miss",
                        application -> () -> application.cached.getSynchronized(ids.incrementAndGet()))
                : new SpringWorkload(
                        "`@Cacheable` miss", application -> () -> application.cached.get(ids.incrementAndGet()));
    }

    static SpringWorkload sessionRequest() {
        return new SpringWorkload(
                "A request with Spring Session and a read-your-writes token",
                application -> () -> application.request("/session", "ok"));
    }

    /** Reads a key that exists. Lockstep would also ask the primary for a key that a replica lacks. */
    static SpringWorkload readRequest() {
        String page = "cart: " + SpringContender.VALUE;
        return new SpringWorkload("A request with one `GET` and a read-your-writes token", application -> {
            application.redis.opsForValue().set(SpringContender.CART_KEY, SpringContender.VALUE);
            return () -> application.request("/read", page);
        });
    }

    /** One workload for each family of commands (strings, hashes, lists and so on), on this many elements. */
    static List<SpringWorkload> commandFamilies(int size) {
        List<String> keys = keys(size);
        String[] members = keys.toArray(String[]::new);
        Map<String, String> entries = entries(size);
        Set<TypedTuple<String>> scored = keys.stream()
                .map(key -> TypedTuple.of(key, (double) key.hashCode()))
                .collect(Collectors.toSet());
        RedisScript<Long> script = RedisScript.of("return #ARGV", Long.class);
        return List.of(
                of(format("`MSET`, `MGET` and `DEL` of %,d", size), redis -> () -> {
                    redis.opsForValue().multiSet(entries);
                    expect(size, redis.opsForValue().multiGet(keys));
                    redis.delete(keys);
                }),
                of(format("`HMSET` and `HGETALL` of %,d", size), redis -> () -> {
                    redis.opsForHash().putAll(KEY, entries);
                    expect(size, redis.opsForHash().entries(KEY).keySet());
                }),
                of(format("`RPUSH` and `LPOP` of %,d", size), redis -> () -> {
                    redis.opsForList().rightPushAll(KEY, keys);
                    expect(size, redis.opsForList().leftPop(KEY, size));
                }),
                of(format("`SADD` and `SMEMBERS` of %,d", size), redis -> () -> {
                    redis.opsForSet().add(KEY, members);
                    expect(size, redis.opsForSet().members(KEY));
                }),
                of(format("`ZADD` and `ZRANGE` of %,d", size), redis -> () -> {
                    redis.opsForZSet().add(KEY, scored);
                    expect(size, redis.opsForZSet().rangeWithScores(KEY, 0, -1));
                }),
                of(format("`XRANGE` of %,d", size), redis -> {
                    redis.delete(KEY);
                    keys.forEach(field -> redis.opsForStream().add(KEY, Map.of(field, SpringContender.VALUE)));
                    return () -> expect(size, redis.opsForStream().range(KEY, Range.unbounded()));
                }),
                of(format("`GEOPOS` of %,d", size), redis -> {
                    keys.forEach(member -> redis.opsForGeo().add(KEY, new Point(13, 52), member));
                    return () -> expect(size, redis.opsForGeo().position(KEY, members));
                }),
                of(
                        format("`PFADD` of %,d", size),
                        redis -> () -> redis.opsForHyperLogLog().add(KEY, members)),
                of(
                        format("A script with %,d arguments", size),
                        redis -> () -> redis.execute(script, List.of(KEY), (Object[]) members)),
                of(format("`SCAN` of %,d", size), redis -> {
                    redis.opsForValue().multiSet(entries);
                    return () -> {
                        try (var cursor = redis.scan(ScanOptions.NONE)) {
                            expect(size, cursor.stream().collect(Collectors.toSet()));
                        }
                    };
                }),
                of(
                        format("A pipeline of %,d `SET`s", size),
                        redis -> pipelined(
                                redis, size, i -> redis.opsForValue().set(keys.get(i), SpringContender.VALUE))));
    }

    private static Operation pipelined(StringRedisTemplate redis, int size, IntConsumer call) {
        return () -> expect(size, redis.executePipelined(inSession(() -> {
            IntStream.range(0, size).forEach(call);
            return null;
        })));
    }

    private static List<Object> multi(StringRedisTemplate redis, int size) {
        redis.multi();
        for (int i = 0; i < size; i++) {
            redis.opsForValue().set("k" + i, SpringContender.VALUE);
        }
        return redis.exec();
    }

    private static SessionCallback<@Nullable List<Object>> inSession(Supplier<@Nullable List<Object>> work) {
        return new SessionCallback<@Nullable List<Object>>() {
            @Override
            @SuppressWarnings("NullAway") // a pipeline's callback must return null
            public <K, V> @Nullable List<Object> execute(RedisOperations<K, V> operations) {
                return work.get();
            }
        };
    }

    private static List<String> keys(int count) {
        return IntStream.range(0, count).mapToObj(i -> "k" + i).toList();
    }

    private static Map<String, String> entries(int count) {
        return keys(count).stream().collect(Collectors.toMap(key -> key, key -> SpringContender.VALUE));
    }

    private static void expect(int size, @Nullable Collection<?> results) {
        if (results == null || results.size() != size) {
            throw new IllegalStateException(
                    "Expected " + size + " results, got " + (results == null ? null : results.size()));
        }
    }
}
