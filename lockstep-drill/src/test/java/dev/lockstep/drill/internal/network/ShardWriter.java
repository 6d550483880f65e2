package dev.lockstep.drill.internal.network;

import static dev.lockstep.drill.internal.network.NetworkDrill.require;
import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.SECONDS;

import dev.lockstep.drill.internal.faults.Daemons;
import dev.lockstep.drill.internal.network.Site.Value;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.async.RedisAsyncCommands;
import io.lettuce.core.cluster.SlotHash;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Writes to one shard until it fails, and tells which of these writes a copy has. A write follows from its number and always changes a
 * key, so the keys of a slot show exactly how many of its writes were applied. Thread-safe.
 */
final class ShardWriter {
    private static final int SLOTS = 100;
    private static final int BATCHES_PER_SECOND = 50;

    /** A copy has all writes below {@code firstMissing}, and none above {@code last}. */
    record Applied(int firstMissing, int last) {
        boolean isPrefix() {
            return last < firstMissing;
        }
    }

    private enum Kind {
        RPUSH,
        INCR,
        SET,
        PEXPIREAT
    }

    private record Write(Kind kind, String key, String text, long expireAtMillis) {
        RedisFuture<?> send(RedisAsyncCommands<String, String> redis) {
            return switch (kind) {
                case RPUSH -> redis.rpush(key, text);
                case INCR -> redis.incr(key);
                case SET -> redis.set(key, text, SetArgs.Builder.pxAt(expireAtMillis));
                case PEXPIREAT -> redis.pexpireat(key, expireAtMillis);
            };
        }

        void applyTo(Map<String, Value> keys) {
            Value old = keys.getOrDefault(key, new Value("", -1));
            boolean isNew = old.text().isEmpty();
            keys.put(
                    key,
                    switch (kind) {
                        case RPUSH -> new Value(isNew ? text : old.text() + "," + text, old.expireAtMillis());
                        case INCR -> new Value(String.valueOf(isNew ? 1 : Long.parseLong(old.text()) + 1), -1);
                        case SET -> new Value(text, expireAtMillis);
                        case PEXPIREAT -> new Value(old.text(), expireAtMillis);
                    });
        }
    }

    /** As the command prints them. */
    final String slots;

    /** One hash tag for each slot that is written to. */
    final List<String> tags = new ArrayList<>();

    private final long firstExpiryMillis = System.currentTimeMillis() + DAYS.toMillis(1);
    private final List<Long> acknowledgedMillis = Collections.synchronizedList(new ArrayList<>());
    private final Thread thread;
    private volatile int writesPerSecond;
    private volatile int sent;

    ShardWriter(Site site, int shard, int writesPerSecond) {
        this.slots = site.firstSlots().get(shard) + "-" + site.lastSlot(shard);
        this.writesPerSecond = writesPerSecond;
        Server primary = site.primaries().get(shard);
        Set<Integer> used = new HashSet<>();
        for (int i = 0; tags.size() < SLOTS; i++) {
            String tag = "{" + i + "}";
            if (site.primaryOf(tag) == primary && used.add(SlotHash.getSlot(tag))) {
                tags.add(tag);
            }
        }
        RedisAsyncCommands<String, String> redis = primary.connection().async();
        this.thread = Daemons.start("writer-" + slots, () -> run(redis));
    }

    void setRate(int writesPerSecond) {
        this.writesPerSecond = writesPerSecond;
    }

    boolean isRunning() {
        return thread.isAlive();
    }

    int acknowledged() {
        return acknowledgedMillis.size();
    }

    /** The wall-clock time at which the write's reply had arrived. */
    long acknowledgedMillis(int number) {
        require(number < acknowledged(), "the target lacks no acknowledged write of the slots " + slots);
        return acknowledgedMillis.get(number);
    }

    private Write write(int number) {
        Kind kind = Kind.values()[number / SLOTS % Kind.values().length];
        String name = switch (kind) {
            case RPUSH, PEXPIREAT -> "list";
            case INCR -> "counter";
            case SET -> "value:" + number;
        };
        return new Write(kind, tags.get(number % SLOTS) + name, String.valueOf(number), firstExpiryMillis + number);
    }

    private void run(RedisAsyncCommands<String, String> redis) {
        try {
            for (long dueNanos = System.nanoTime(); ; dueNanos += SECONDS.toNanos(1) / BATCHES_PER_SECOND) {
                LockSupport.parkNanos(dueNanos - System.nanoTime());
                int first = sent;
                int end = first + writesPerSecond / BATCHES_PER_SECOND;
                sent = end;
                List<RedisFuture<?>> replies = new ArrayList<>();
                IntStream.range(first, end)
                        .forEach(number -> replies.add(write(number).send(redis)));
                for (RedisFuture<?> reply : replies) {
                    reply.toCompletableFuture().join();
                    acknowledgedMillis.add(System.currentTimeMillis());
                }
            }
        } catch (RuntimeException e) {
            // The power is off. The drill checks that the writer ran until then.
        }
    }

    /** Those of the keys that are in this writer's slots. */
    Map<String, Value> ownKeys(Map<String, Value> keys) {
        Set<String> own = Set.copyOf(tags);
        return keys.entrySet().stream()
                .filter(entry -> own.contains(tagOf(entry.getKey())))
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
    }

    /** @throws AssertionError unless the values and expiry times of each slot result from a prefix of its writes */
    Applied findApplied(Map<String, Value> keys) {
        Map<String, Map<String, Value>> byTag = keys.entrySet().stream()
                .collect(Collectors.groupingBy(
                        entry -> tagOf(entry.getKey()), Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue)));
        int firstMissing = Integer.MAX_VALUE;
        int last = -1;
        for (int slot = 0; slot < SLOTS; slot++) {
            Map<String, Value> actual = byTag.getOrDefault(tags.get(slot), Map.of());
            Map<String, Value> expected = new HashMap<>();
            int next = slot;
            for (; !expected.equals(actual); next += SLOTS) {
                if (next >= sent) {
                    throw new AssertionError("no prefix of the writes to " + tags.get(slot) + " gives " + actual);
                }
                write(next).applyTo(expected);
            }
            firstMissing = Math.min(firstMissing, next);
            last = Math.max(last, next - SLOTS);
        }
        return new Applied(firstMissing, last);
    }

    private static String tagOf(String key) {
        return key.substring(0, key.indexOf('}') + 1);
    }
}
