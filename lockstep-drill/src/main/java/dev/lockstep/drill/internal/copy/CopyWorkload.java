package dev.lockstep.drill.internal.copy;

import dev.lockstep.local.SampleLoad;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Chooses each write to the source of a copy, from a seed alone. The writes are ones that must be neither repeated nor skipped, and
 * ones that span several keys. Every third write is one of the {@link SampleLoad}. Not thread-safe.
 *
 * <p>A command combines keys of one group. With hash tags they share a slot, as a cluster source requires. Without tags, a cluster
 * target has them in different slots.
 */
final class CopyWorkload {

    static final String COUNTER = "counter";
    static final String LIST = "list";
    static final int GROUPS = 24;

    private static final String GROUP = "group";
    private static final String CONSUMER = "consumer";
    private static final int CONSUMERS = 3;
    private static final int OF_A_GROUP = 4;
    private static final int FIELDS = 30;
    private static final int LONGEST_STREAM = 120;
    private static final String SCRIPT = "redis.call('INCRBY', KEYS[1], ARGV[1])"
            + " redis.call('HSET', KEYS[2], ARGV[2], redis.call('GET', KEYS[1]))"
            + " return redis.call('RPUSH', KEYS[3], ARGV[3])";

    /** How many of the initial keys differ from one source to the next. */
    private static final int OTHER_KEYS = 5_000;

    /** A drill with fewer initial keys is a quick trial, and its hot key is small. */
    private static final int KEYS_FOR_LARGE_HOT_KEY = 3_000;

    private static final int CROSSING_EVERY = 2_000;

    /** How the keys of one command lie in a cluster. */
    enum Slots {
        SHARED,
        /** Shared, except in one write of 2,000. Each such write holds a copy up for several round trips to the target. */
        MOSTLY_SHARED,
        ANY
    }

    private final Slots slots;
    private final int keys;
    private final int source;
    private final SplittableRandom random;
    private final SampleLoad sample;
    private final @Nullable KnownValues knownValues;
    private long serial;
    private long writes;

    /**
     * @param keys how many the source holds at first
     * @param source the number of the source within the drill, from 0; sources share some keys, but with different values
     * @param knownValues null unless the source is copied key by key
     */
    CopyWorkload(Slots slots, int keys, long seed, int source, @Nullable KnownValues knownValues) {
        this.knownValues = knownValues;
        this.slots = slots;
        this.keys = keys;
        this.source = source;
        this.random = new SplittableRandom(seed ^ 0x5ca1ab1e ^ ((long) source << 32));
        this.sample = new SampleLoad(random.split());
        this.serial = source * 1_000_000_000L;
    }

    private String key(String type, int group, int which) {
        return slots == Slots.ANY ? type + ":" + group + ":" + which : tagged(type, group, which);
    }

    /** The names of all lists that get elements, in a source that is a cluster. */
    static List<String> listsOfCluster() {
        return IntStream.range(0, GROUPS * OF_A_GROUP)
                .mapToObj(i -> tagged(LIST, i / OF_A_GROUP, i % OF_A_GROUP))
                .toList();
    }

    private static String tagged(String type, int group, int which) {
        return type + ":{" + group + "}:" + which;
    }

    private String any(String type, int group) {
        return key(type, group, random.nextInt(OF_A_GROUP));
    }

    private String member() {
        return "m" + random.nextInt(FIELDS);
    }

    private CopyWrite count(String key) {
        int by = 1 + random.nextInt(100);
        return CopyWrite.of("INCRBY").key(key).words(by).counts(key, by);
    }

    private CopyWrite push(String key) {
        String element = "e" + serial++;
        return CopyWrite.of("RPUSH").key(key).words(element).pushes(element);
    }

    /**
     * The writes that create one initial key. The keys cover all types, and one in fifty expires. Those of the sample load come with the
     * first.
     */
    List<CopyWrite> first(int index) {
        List<CopyWrite> all = new ArrayList<>();
        if (index == 0) {
            (keys < KEYS_FOR_LARGE_HOT_KEY ? SampleLoad.first(keys) : SampleLoad.first())
                    .forEach(command -> all.add(CopyWrite.of(command)));
        }
        all.addAll(index < GROUPS ? group(key("stream", index, 0)) : List.of(filler(index)));
        return all;
    }

    /**
     * Creates a consumer group with its consumers. From 7.2 on, a read that finds nothing also creates a consumer. No server
     * replicates that, so a copy could not have such a consumer.
     */
    private static List<CopyWrite> group(String stream) {
        List<CopyWrite> all = new ArrayList<>();
        all.add(CopyWrite.of("XGROUP").words("CREATE").key(stream).words(GROUP, "$", "MKSTREAM"));
        for (int i = 0; i < CONSUMERS; i++) {
            all.add(CopyWrite.of("XGROUP").words("CREATECONSUMER").key(stream).words(GROUP, CONSUMER + i));
        }
        return all;
    }

    private CopyWrite filler(int index) {
        int i = index + source * OTHER_KEYS;
        String value = ((source == 0 ? "value " : "value " + source + " of ") + i + " ").repeat(6 + i % 20);
        return switch (i % 50) {
            case 0 -> expiring(key("lease", i % GROUPS, i));
            case 1 -> CopyWrite.of("HSET").key("filler:hash:" + i).words("a", i, "b", value, "c", "");
            case 2 -> CopyWrite.of("RPUSH").key("filler:list:" + i).words(i, value, value);
            case 3 -> CopyWrite.of("SADD").key("filler:set:" + i).words(i, i + 1, i + 2, value);
            case 4 -> CopyWrite.of("ZADD").key("filler:zset:" + i).words(i, "one", 0.5 * i, "half", "-inf", value);
            case 5 -> CopyWrite.of("SADD").key("filler:numbers:" + i).words(1, 2, 3, i);
            default -> CopyWrite.of("SET").key("filler:" + i).words(value);
        };
    }

    /** Sets an expiry so far ahead that it cannot pass unnoticed during a failover. */
    private CopyWrite expiring(String key) {
        return CopyWrite.of("SET").key(key).words("until", "PX", lifetime());
    }

    private long lifetime() {
        return 90_000L + random.nextInt(600_000);
    }

    boolean isKeywise() {
        return knownValues != null;
    }

    CopyWrite next() {
        writes++;
        int group = random.nextInt(GROUPS);
        if (slots == Slots.MOSTLY_SHARED && writes % CROSSING_EVERY == 0) {
            return move(group, (group + 1) % GROUPS);
        } else if (writes % 3 == 0) {
            return CopyWrite.of(sample.nextWrite());
        }
        return knownValues == null ? usual(group) : keywise(group, knownValues);
    }

    /** Adds values that a reader can judge, other databases, and PFCOUNT, which changes a key without a keyspace event. */
    private CopyWrite keywise(int group, KnownValues known) {
        int dice = random.nextInt(100);
        if (dice < 15) {
            return known.next();
        } else if (dice < 17) {
            return CopyWrite.of("PFADD").key(key("distinct", group, 0)).words(serial++);
        } else if (dice < 18) {
            return CopyWrite.of("PFCOUNT").key(key("distinct", group, 0));
        } else if (dice < 28 && slots == Slots.ANY) {
            return (random.nextBoolean() ? ofHashesAndSortedSets(group) : ofExpiries(group))
                    .inDatabase(1 + random.nextInt(2));
        }
        return usual(group);
    }

    private CopyWrite usual(int group) {
        int dice = random.nextInt(100);
        if (dice < 16) {
            return count(any(COUNTER, group));
        } else if (dice < 28) {
            return push(any(LIST, group));
        } else if (dice < 40) {
            return move(group, group);
        } else if (dice < 46) {
            return CopyWrite.together(
                    List.of(count(any(COUNTER, group)), push(any(LIST, group)), count(any(COUNTER, group))));
        } else if (dice < 51) {
            return script(any(COUNTER, group), any("hash", group), any(LIST, group));
        } else if (dice < 60) {
            return ofHashesAndSortedSets(group);
        } else if (dice < 69) {
            return ofStreams(group);
        } else if (dice < 82) {
            return ofSets(group);
        } else if (dice < 91) {
            return ofExpiries(group);
        }
        return ofStrings(group);
    }

    private CopyWrite move(int fromGroup, int toGroup) {
        return CopyWrite.of("LMOVE")
                .key(any(LIST, fromGroup))
                .key(any(LIST, toGroup))
                .words(side(), side());
    }

    private String side() {
        return random.nextBoolean() ? "LEFT" : "RIGHT";
    }

    private CopyWrite script(String counter, String hash, String list) {
        int by = 1 + random.nextInt(100);
        String element = "e" + serial++;
        return CopyWrite.of("EVAL")
                .words(SCRIPT, 3)
                .key(counter)
                .key(hash)
                .key(list)
                .words(by, member(), element)
                .counts(counter, by)
                .pushes(element);
    }

    private CopyWrite ofHashesAndSortedSets(int group) {
        return switch (random.nextInt(9)) {
            case 0, 1 -> CopyWrite.of("HINCRBY").key(any("sums", group)).words(member(), random.nextInt(50));
            case 2 -> CopyWrite.of("HSET").key(any("hash", group)).words(member(), "v" + serial++, member(), serial);
            case 3 -> CopyWrite.of("HDEL").key(any("hash", group)).words(member());
            case 4, 5 -> CopyWrite.of("ZINCRBY").key(any("zset", group)).words(random.nextInt(50) / 4.0, member());
            case 6 -> CopyWrite.of("ZADD").key(any("zset", group)).words("GT", random.nextInt(100), member());
            case 7 -> CopyWrite.of("ZPOPMIN").key(any("zset", group));
            default ->
                CopyWrite.of("ZRANGESTORE")
                        .key(any("zrange", group))
                        .key(any("zset", group))
                        .words(0, 5);
        };
    }

    private CopyWrite ofStreams(int group) {
        String stream = key("stream", group, 0);
        return switch (random.nextInt(8)) {
            case 0, 1, 2, 3 ->
                CopyWrite.of("XADD").key(stream).words("MAXLEN", LONGEST_STREAM, ++serial + "-1", "f", "v" + serial);
            case 4, 5 ->
                CopyWrite.of("XREADGROUP")
                        .words("GROUP", GROUP, CONSUMER + random.nextInt(CONSUMERS), "COUNT", 3, "STREAMS")
                        .key(stream)
                        .words(">");
            case 6 ->
                CopyWrite.of("XAUTOCLAIM")
                        .key(stream)
                        .words(GROUP, CONSUMER + random.nextInt(CONSUMERS), 0, "-", "COUNT", 2);
            default -> CopyWrite.of("XTRIM").key(stream).words("MAXLEN", LONGEST_STREAM / 2);
        };
    }

    private CopyWrite ofSets(int group) {
        return switch (random.nextInt(9)) {
            case 0, 1, 2 -> CopyWrite.of("SADD").key(any("set", group)).words(member(), "n" + random.nextInt(500));
            case 3 -> CopyWrite.of("SREM").key(any("set", group)).words(member());
            case 4 -> CopyWrite.of("SPOP").key(any("set", group));
            case 5 ->
                CopyWrite.of("SMOVE")
                        .key(any("set", group))
                        .key(any("set", group))
                        .words(member());
            case 6 ->
                CopyWrite.of("SINTERSTORE")
                        .key(any("inter", group))
                        .key(any("set", group))
                        .key(any("set", group));
            default ->
                CopyWrite.of("SUNIONSTORE")
                        .key(any("union", group))
                        .key(any("set", group))
                        .key(any("set", group));
        };
    }

    private CopyWrite ofExpiries(int group) {
        return switch (random.nextInt(8)) {
            case 0, 1 -> expiring(any("expires", group));
            case 2 -> CopyWrite.of("PEXPIRE").key(any("expires", group)).words(lifetime());
            case 3 -> CopyWrite.of("PERSIST").key(any("expires", group));
            case 4 -> CopyWrite.of("GETEX").key(any("expires", group)).words("PX", lifetime());
            case 5 -> CopyWrite.of("PEXPIRE").key(any("sums", group)).words(lifetime());
            default ->
                CopyWrite.of("SET").key(any("brief", group)).words("b" + serial++, "PX", 100 + random.nextInt(4_000));
        };
    }

    private CopyWrite ofStrings(int group) {
        return switch (random.nextInt(9)) {
            case 0 -> CopyWrite.of("SET").key(any("name", group)).words("n" + serial++);
            case 1, 2 -> CopyWrite.of("RENAME").key(any("name", group)).key(any("renamed", group));
            case 3 -> CopyWrite.of("APPEND").key(any("text", group)).words("+" + serial++);
            case 4 -> CopyWrite.of("SET").key(any("text", group)).words("t");
            case 5 -> CopyWrite.of("SETBIT").key(any("bits", group)).words(random.nextInt(2_000), 1);
            case 6 ->
                CopyWrite.of("BITOP")
                        .words("XOR")
                        .key(any("xor", group))
                        .key(any("bits", group))
                        .key(any("bits", group));
            case 7 ->
                CopyWrite.of("COPY")
                        .key(any("text", group))
                        .key(any("copied", group))
                        .words("REPLACE");
            default -> CopyWrite.of("DEL").key(any("renamed", group));
        };
    }
}
