package dev.lockstep.bench;

import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/** The keys of the load, all with the same value of 100 bytes. */
final class Keys {

    static final String VALUE = "0123456789".repeat(10);

    private static final int COUNT = 10_000;

    private static final String[] NAMES =
            IntStream.range(0, COUNT).mapToObj(i -> "bench:" + i).toArray(String[]::new);

    private Keys() {}

    /** Writes all keys by blocking calls. */
    static void fill(Contender client) {
        Calls calls = client.calls().apply(1);
        for (String name : NAMES) {
            calls.set(name, VALUE);
        }
    }

    static String randomKey(RandomGenerator random) {
        return NAMES[random.nextInt(COUNT)];
    }

    /** Distinct keys. In a cluster nearly each has its own slot, and they cover all shards. */
    static String[] randomKeys(int count, RandomGenerator random) {
        String[] keys = new String[count];
        int first = random.nextInt(COUNT);
        for (int i = 0; i < count; i++) {
            keys[i] = NAMES[(first + i) % COUNT];
        }
        return keys;
    }
}
