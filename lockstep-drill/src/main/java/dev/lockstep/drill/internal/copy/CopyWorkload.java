package dev.lockstep.drill.internal.copy;

import dev.lockstep.local.SampleLoad;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Generates the writes to the source of a copy drill, deterministically from a seed. Many writes are non-idempotent, so the target differs
 * if the copy repeats or skips a write. Others span several keys. Every third write comes from {@code SampleLoad}, which imitates a typical
 * application. Not thread-safe.
 *
 * <p>Keys are divided into groups, and a command combines keys of one group. With hash tags, as in <code>list:{3}:0</code>, they share a
 * slot, as a cluster source requires. Without tags, a cluster target has them in different slots.
 */
final class CopyWorkload {

    static final String COUNTER = "counter";
    static final String LIST = "list";
    static final int KEY_GROUPS = 24;

    private static final String CONSUMER_GROUP = "group";
    private static final String CONSUMER = "consumer";
    private static final int CONSUMERS = 3;
    private static final int KEYS_PER_GROUP = 4;
    private static final int FIELDS = 30;
    private static final int MAX_STREAM_LENGTH = 120;
    /** KEYS: a counter, a hash, a list. ARGV: the increment, the hash field, the list element. */
    private static final String SCRIPT = "redis.call('INCRBY', KEYS[1], ARGV[1])"
            + " redis.call('HSET', KEYS[2], ARGV[2], redis.call('GET', KEYS[1]))"
            + " return redis.call('RPUSH', KEYS[3], ARGV[3])";

    /** How many of the initial keys differ from one source to the next. */
    private static final int KEY_OFFSET_PER_SOURCE = 5_000;

    /** With fewer initial keys than this, the drill is a quick trial, and the sample load's frequently written key starts small. */
    private static final int KEYS_FOR_LARGE_HOT_KEY = 3_000;

    private static final int WRITES_PER_CROSS_SLOT_WRITE = 2_000;

    /** Whether the keys of one command share a cluster slot. */
    enum SlotLayout {
        SHARED,
        /** Shared, except in one write of 2,000. Each such write holds a copy up for several round trips to the target. */
        MOSTLY_SHARED,
        ANY
    }

    private final SlotLayout slotLayout;
    private final int initialKeyCount;
    private final int sourceIndex;
    private final SplittableRandom random;
    private final SampleLoad sample;
    private final @Nullable KnownValueMonitor valueMonitor;
    /** A running number that makes values and list elements unique. */
    private long serial;

    private long writeCount;

    /**
     * Creates the workload for one source deployment.
     *
     * @param initialKeyCount the number of keys that the source holds at first
     * @param sourceIndex 0 at first, and one higher each time a fault replaces the source; sources share some keys, but with different
     *     values
     * @param valueMonitor generates writes with predictable values, and checks them at the target; null if the source allows PSYNC
     */
    CopyWorkload(
            SlotLayout slotLayout,
            int initialKeyCount,
            long seed,
            int sourceIndex,
            @Nullable KnownValueMonitor valueMonitor) {
        this.valueMonitor = valueMonitor;
        this.slotLayout = slotLayout;
        this.initialKeyCount = initialKeyCount;
        this.sourceIndex = sourceIndex;
        this.random = new SplittableRandom(seed ^ 0x5ca1ab1e ^ ((long) sourceIndex << 32));
        this.sample = new SampleLoad(random.split());
        this.serial = sourceIndex * 1_000_000_000L;
    }

    private String key(String type, int group, int index) {
        return slotLayout == SlotLayout.ANY ? type + ":" + group + ":" + index : taggedKey(type, group, index);
    }

    /** The names of all lists that get elements, in a source that is a cluster. */
    static List<String> clusterListKeys() {
        return IntStream.range(0, KEY_GROUPS * KEYS_PER_GROUP)
                .mapToObj(i -> taggedKey(LIST, i / KEYS_PER_GROUP, i % KEYS_PER_GROUP))
                .toList();
    }

    private static String taggedKey(String type, int group, int index) {
        return type + ":{" + group + "}:" + index;
    }

    private String randomKey(String type, int group) {
        return key(type, group, random.nextInt(KEYS_PER_GROUP));
    }

    private String randomMember() {
        return "m" + random.nextInt(FIELDS);
    }

    private CopyWrite increment(String key) {
        int amount = 1 + random.nextInt(100);
        return CopyWrite.of("INCRBY").key(key).args(amount).expectIncrement(key, amount);
    }

    private CopyWrite push(String key) {
        String element = "e" + serial++;
        return CopyWrite.of("RPUSH").key(key).args(element).expectPush(element);
    }

    /**
     * The writes that create the initial key with this index. The first {@link #KEY_GROUPS} keys are streams with a consumer group. The
     * other keys cover the remaining types, and one in fifty expires. Index 0 also creates the initial keys of the sample load.
     */
    List<CopyWrite> initialWrites(int index) {
        List<CopyWrite> commands = new ArrayList<>();
        if (index == 0) {
            (initialKeyCount < KEYS_FOR_LARGE_HOT_KEY ? SampleLoad.first(initialKeyCount) : SampleLoad.first())
                    .forEach(command -> commands.add(CopyWrite.of(command)));
        }
        commands.addAll(index < KEY_GROUPS ? createConsumerGroup(key("stream", index, 0)) : List.of(filler(index)));
        return commands;
    }

    /**
     * Creates a consumer group with its consumers. From 7.2 on, a read that finds nothing also creates a consumer. No server
     * replicates that, so a copy could not have such a consumer.
     */
    private static List<CopyWrite> createConsumerGroup(String stream) {
        List<CopyWrite> commands = new ArrayList<>();
        commands.add(CopyWrite.of("XGROUP").args("CREATE").key(stream).args(CONSUMER_GROUP, "$", "MKSTREAM"));
        for (int i = 0; i < CONSUMERS; i++) {
            commands.add(
                    CopyWrite.of("XGROUP").args("CREATECONSUMER").key(stream).args(CONSUMER_GROUP, CONSUMER + i));
        }
        return commands;
    }

    /** Creates one of the keys that give the initial data set its size. */
    private CopyWrite filler(int index) {
        int i = index + sourceIndex * KEY_OFFSET_PER_SOURCE;
        String value = ((sourceIndex == 0 ? "value " : "value " + sourceIndex + " of ") + i + " ").repeat(6 + i % 20);
        return switch (i % 50) {
            case 0 -> expiring(key("lease", i % KEY_GROUPS, i));
            case 1 -> CopyWrite.of("HSET").key("filler:hash:" + i).args("a", i, "b", value, "c", "");
            case 2 -> CopyWrite.of("RPUSH").key("filler:list:" + i).args(i, value, value);
            case 3 -> CopyWrite.of("SADD").key("filler:set:" + i).args(i, i + 1, i + 2, value);
            case 4 -> CopyWrite.of("ZADD").key("filler:zset:" + i).args(i, "one", 0.5 * i, "half", "-inf", value);
            case 5 -> CopyWrite.of("SADD").key("filler:numbers:" + i).args(1, 2, 3, i);
            default -> CopyWrite.of("SET").key("filler:" + i).args(value);
        };
    }

    /** Sets an expiry so far ahead that it cannot pass unnoticed during a failover. */
    private CopyWrite expiring(String key) {
        return CopyWrite.of("SET").key(key).args("until", "PX", randomTtlMillis());
    }

    private long randomTtlMillis() {
        return 90_000L + random.nextInt(600_000);
    }

    /** Whether the source refuses PSYNC, and is therefore copied key by key. */
    boolean isKeyByKey() {
        return valueMonitor != null;
    }

    CopyWrite next() {
        writeCount++;
        int group = random.nextInt(KEY_GROUPS);
        if (slotLayout == SlotLayout.MOSTLY_SHARED && writeCount % WRITES_PER_CROSS_SLOT_WRITE == 0) {
            return listMove(group, (group + 1) % KEY_GROUPS);
        } else if (writeCount % 3 == 0) {
            return CopyWrite.of(sample.nextWrite());
        }
        return valueMonitor == null ? standardWrite(group) : keyByKeyWrite(group, valueMonitor);
    }

    /**
     * A write for a source without PSYNC. Adds values that the monitor can check, other databases, and PFCOUNT, which changes a key without
     * a keyspace event.
     */
    private CopyWrite keyByKeyWrite(int group, KnownValueMonitor monitor) {
        int roll = random.nextInt(100);
        if (roll < 15) {
            return monitor.nextWrite();
        } else if (roll < 17) {
            return CopyWrite.of("PFADD").key(key("distinct", group, 0)).args(serial++);
        } else if (roll < 18) {
            return CopyWrite.of("PFCOUNT").key(key("distinct", group, 0));
        } else if (roll < 28 && slotLayout == SlotLayout.ANY) {
            // The ANY layout implies that the source is not a cluster, so it has databases 1 and 2.
            return (random.nextBoolean() ? hashOrSortedSetWrite(group) : expiryWrite(group))
                    .inDatabase(1 + random.nextInt(2));
        }
        return standardWrite(group);
    }

    private CopyWrite standardWrite(int group) {
        int roll = random.nextInt(100);
        if (roll < 16) {
            return increment(randomKey(COUNTER, group));
        } else if (roll < 28) {
            return push(randomKey(LIST, group));
        } else if (roll < 40) {
            return listMove(group, group);
        } else if (roll < 46) {
            return CopyWrite.transaction(List.of(
                    increment(randomKey(COUNTER, group)),
                    push(randomKey(LIST, group)),
                    increment(randomKey(COUNTER, group))));
        } else if (roll < 51) {
            return script(randomKey(COUNTER, group), randomKey("hash", group), randomKey(LIST, group));
        } else if (roll < 60) {
            return hashOrSortedSetWrite(group);
        } else if (roll < 69) {
            return streamWrite(group);
        } else if (roll < 82) {
            return setWrite(group);
        } else if (roll < 91) {
            return expiryWrite(group);
        }
        return stringWrite(group);
    }

    private CopyWrite listMove(int fromGroup, int toGroup) {
        return CopyWrite.of("LMOVE")
                .key(randomKey(LIST, fromGroup))
                .key(randomKey(LIST, toGroup))
                .args(randomListEnd(), randomListEnd());
    }

    private String randomListEnd() {
        return random.nextBoolean() ? "LEFT" : "RIGHT";
    }

    private CopyWrite script(String counter, String hash, String list) {
        int amount = 1 + random.nextInt(100);
        String element = "e" + serial++;
        return CopyWrite.of("EVAL")
                .args(SCRIPT, 3)
                .key(counter)
                .key(hash)
                .key(list)
                .args(amount, randomMember(), element)
                .expectIncrement(counter, amount)
                .expectPush(element);
    }

    private CopyWrite hashOrSortedSetWrite(int group) {
        return switch (random.nextInt(9)) {
            case 0, 1 -> CopyWrite.of("HINCRBY").key(randomKey("sums", group)).args(randomMember(), random.nextInt(50));
            case 2 ->
                CopyWrite.of("HSET")
                        .key(randomKey("hash", group))
                        .args(randomMember(), "v" + serial++, randomMember(), serial);
            case 3 -> CopyWrite.of("HDEL").key(randomKey("hash", group)).args(randomMember());
            case 4, 5 ->
                CopyWrite.of("ZINCRBY").key(randomKey("zset", group)).args(random.nextInt(50) / 4.0, randomMember());
            case 6 ->
                CopyWrite.of("ZADD").key(randomKey("zset", group)).args("GT", random.nextInt(100), randomMember());
            case 7 -> CopyWrite.of("ZPOPMIN").key(randomKey("zset", group));
            default ->
                CopyWrite.of("ZRANGESTORE")
                        .key(randomKey("zrange", group))
                        .key(randomKey("zset", group))
                        .args(0, 5);
        };
    }

    private CopyWrite streamWrite(int group) {
        String stream = key("stream", group, 0);
        return switch (random.nextInt(8)) {
            case 0, 1, 2, 3 ->
                CopyWrite.of("XADD").key(stream).args("MAXLEN", MAX_STREAM_LENGTH, ++serial + "-1", "f", "v" + serial);
            case 4, 5 ->
                CopyWrite.of("XREADGROUP")
                        .args("GROUP", CONSUMER_GROUP, CONSUMER + random.nextInt(CONSUMERS), "COUNT", 3, "STREAMS")
                        .key(stream)
                        .args(">");
            case 6 ->
                CopyWrite.of("XAUTOCLAIM")
                        .key(stream)
                        .args(CONSUMER_GROUP, CONSUMER + random.nextInt(CONSUMERS), 0, "-", "COUNT", 2);
            default -> CopyWrite.of("XTRIM").key(stream).args("MAXLEN", MAX_STREAM_LENGTH / 2);
        };
    }

    private CopyWrite setWrite(int group) {
        return switch (random.nextInt(9)) {
            case 0, 1, 2 ->
                CopyWrite.of("SADD").key(randomKey("set", group)).args(randomMember(), "n" + random.nextInt(500));
            case 3 -> CopyWrite.of("SREM").key(randomKey("set", group)).args(randomMember());
            case 4 -> CopyWrite.of("SPOP").key(randomKey("set", group));
            case 5 ->
                CopyWrite.of("SMOVE")
                        .key(randomKey("set", group))
                        .key(randomKey("set", group))
                        .args(randomMember());
            case 6 ->
                CopyWrite.of("SINTERSTORE")
                        .key(randomKey("inter", group))
                        .key(randomKey("set", group))
                        .key(randomKey("set", group));
            default ->
                CopyWrite.of("SUNIONSTORE")
                        .key(randomKey("union", group))
                        .key(randomKey("set", group))
                        .key(randomKey("set", group));
        };
    }

    private CopyWrite expiryWrite(int group) {
        return switch (random.nextInt(8)) {
            case 0, 1 -> expiring(randomKey("expires", group));
            case 2 -> CopyWrite.of("PEXPIRE").key(randomKey("expires", group)).args(randomTtlMillis());
            case 3 -> CopyWrite.of("PERSIST").key(randomKey("expires", group));
            case 4 -> CopyWrite.of("GETEX").key(randomKey("expires", group)).args("PX", randomTtlMillis());
            case 5 -> CopyWrite.of("PEXPIRE").key(randomKey("sums", group)).args(randomTtlMillis());
            default ->
                CopyWrite.of("SET")
                        .key(randomKey("brief", group))
                        .args("b" + serial++, "PX", 100 + random.nextInt(4_000));
        };
    }

    private CopyWrite stringWrite(int group) {
        return switch (random.nextInt(9)) {
            case 0 -> CopyWrite.of("SET").key(randomKey("name", group)).args("n" + serial++);
            case 1, 2 -> CopyWrite.of("RENAME").key(randomKey("name", group)).key(randomKey("renamed", group));
            case 3 -> CopyWrite.of("APPEND").key(randomKey("text", group)).args("+" + serial++);
            case 4 -> CopyWrite.of("SET").key(randomKey("text", group)).args("t");
            case 5 -> CopyWrite.of("SETBIT").key(randomKey("bits", group)).args(random.nextInt(2_000), 1);
            case 6 ->
                CopyWrite.of("BITOP")
                        .args("XOR")
                        .key(randomKey("xor", group))
                        .key(randomKey("bits", group))
                        .key(randomKey("bits", group));
            case 7 ->
                CopyWrite.of("COPY")
                        .key(randomKey("text", group))
                        .key(randomKey("copied", group))
                        .args("REPLACE");
            default -> CopyWrite.of("DEL").key(randomKey("renamed", group));
        };
    }
}
