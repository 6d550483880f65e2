package dev.lockstep.bench;

import static dev.lockstep.bench.Text.format;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SplittableRandom;
import redis.clients.jedis.Jedis;
import redis.clients.jedis.Pipeline;

/** The fixed data sets that the benchmarks copy from one deployment to another. */
enum CopyData {
    INCOMPRESSIBLE(1, "strings of 100 bytes, incompressible"),
    COMPRESSIBLE(2, "strings of 100 bytes, compressible"),
    MIXED(3, "hashes, lists, sets and sorted sets of 10 elements"),
    TOGETHER(4, "keys: three quarters incompressible strings, one quarter small collections");

    private static final int VALUE_BYTES = 100;
    private static final int ELEMENTS = 10;
    private static final int PIPELINE_SIZE = 2_000;

    private final int number;
    private final String text;

    CopyData(int number, String text) {
        this.number = number;
        this.text = text;
    }

    /** The number that selects this data set on the command line. */
    int number() {
        return number;
    }

    String name(int keys) {
        return format("%,d %s", keys, text);
    }

    void fill(Jedis into, int keys) {
        if (this == TOGETHER) {
            INCOMPRESSIBLE.fill(into, keys - keys / 4);
            MIXED.fill(into, keys / 4);
            return;
        }
        SplittableRandom random = new SplittableRandom(number);
        Pipeline pipeline = into.pipelined();
        for (int i = 0; i < keys; i++) {
            add(pipeline, i, random);
            if (i % PIPELINE_SIZE == 0) {
                pipeline.sync();
            }
        }
        pipeline.sync();
    }

    private void add(Pipeline to, int i, SplittableRandom random) {
        if (this != MIXED) {
            to.set(bytes("key:" + i), this == COMPRESSIBLE ? compressibleValue(i) : randomBytes(random));
            return;
        }
        switch (i % 4) {
            case 0 -> to.hset("hash:" + i, fields(random));
            case 1 -> to.rpush("list:" + i, members(random));
            case 2 -> to.sadd("set:" + i, members(random));
            default -> to.zadd("zset:" + i, scores(random));
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    private static byte[] compressibleValue(int i) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) 'v');
        byte[] number = bytes(Integer.toString(i));
        System.arraycopy(number, 0, value, 0, number.length);
        return value;
    }

    private static byte[] randomBytes(SplittableRandom random) {
        byte[] value = new byte[VALUE_BYTES];
        random.nextBytes(value);
        return value;
    }

    private static String[] members(SplittableRandom random) {
        String[] members = new String[ELEMENTS];
        Arrays.setAll(members, i -> "member " + random.nextInt(1 << 30));
        return members;
    }

    private static Map<String, String> fields(SplittableRandom random) {
        Map<String, String> fields = new LinkedHashMap<>();
        for (int i = 0; i < ELEMENTS; i++) {
            fields.put("field " + i, "value " + random.nextInt(1 << 30));
        }
        return fields;
    }

    private static Map<String, Double> scores(SplittableRandom random) {
        Map<String, Double> scores = new LinkedHashMap<>();
        for (String member : members(random)) {
            scores.put(member, random.nextInt(1 << 20) / 16.0);
        }
        return scores;
    }
}
