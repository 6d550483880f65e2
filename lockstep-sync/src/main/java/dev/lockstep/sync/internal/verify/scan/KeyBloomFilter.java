package dev.lockstep.sync.internal.verify.scan;

import java.util.concurrent.atomic.AtomicLongArray;
import java.util.stream.IntStream;

/** A Bloom filter of key names. It wrongly contains under 1% of other names, and more once it exceeds its memory limit. Thread-safe. */
public final class KeyBloomFilter {
    /* All bits of a name are in one word, so that it costs one cache miss. The hash need not resist attacks, since a collision only
     * skips an additional check. */

    private static final int KEYS_PER_WORD = 4;
    private static final int HASH_FUNCTIONS = 4;
    private static final int MIN_WORDS = 1 << 13;
    private static final long MULTIPLIER = 0x9e3779b97f4a7c15L;

    private final AtomicLongArray words;
    private final long seed;

    public KeyBloomFilter(long expectedKeys, long maxBytes, long seed) {
        long maxWords = Math.min(maxBytes / Long.BYTES, 1 << 30);
        this.words = new AtomicLongArray((int) Math.max(MIN_WORDS, Math.min(maxWords, expectedKeys / KEYS_PER_WORD)));
        this.seed = seed;
    }

    public void add(byte[] name) {
        long hash = hash(name, seed);
        words.accumulateAndGet(index(hash), bits(hash), (word, bits) -> word | bits);
    }

    public boolean mightContain(byte[] name) {
        long hash = hash(name, seed);
        return (~words.get(index(hash)) & bits(hash)) == 0;
    }

    /** The share of other names that it wrongly contains, estimated from the bits that are set. */
    double falsePositiveRate() {
        return IntStream.range(0, words.length())
                .mapToDouble(i -> Math.pow(Long.bitCount(words.get(i)) / (double) Long.SIZE, HASH_FUNCTIONS))
                .average()
                .orElseThrow();
    }

    /** The memory that a filter needs for so many names. */
    static long bytesFor(long keys) {
        return keys / KEYS_PER_WORD * Long.BYTES;
    }

    /** A fast hash of a key name, which does not resist attacks. */
    public static long hash(byte[] name, long seed) {
        long hash = seed;
        for (byte octet : name) {
            hash = Long.rotateLeft((hash ^ octet) * MULTIPLIER, Integer.SIZE);
        }
        hash *= MULTIPLIER;
        return hash ^ (hash >>> Integer.SIZE);
    }

    private int index(long hash) {
        return (int) (((hash >>> Integer.SIZE) * words.length()) >>> Integer.SIZE);
    }

    private static long bits(long hash) {
        long bits = 0;
        for (int i = 0; i < HASH_FUNCTIONS; i++) {
            bits |= 1L << (hash >>> (6 * i)); // a shift uses the low six bits of its distance
        }
        return bits;
    }
}
