package dev.lockstep.sync.internal.verify.scan;

import java.util.Arrays;

/**
 * The hashes of the last keys of one server's SCAN, by which a repeated key is recognized. SCAN repeats a key only if its table shrinks,
 * and then only from the buckets just before the cursor: as many as the factor by which it has shrunk. Not thread-safe.
 */
final class RecentKeys {

    /** At least this many keys are remembered. */
    private static final int KEYS_PER_GENERATION = 4_096;

    private static final int MASK = 2 * KEYS_PER_GENERATION - 1;

    /** Two tables with linear probing, in which 0 is a free entry. */
    private long[] current = new long[MASK + 1];

    private long[] previous = new long[MASK + 1];
    private int size;

    /** Returns false if the key is already known. */
    boolean add(byte[] key) {
        long hash = KeyBloomFilter.hash(key, key.length + 1L) | Long.MIN_VALUE;
        int index = indexOf(hash, current);
        if (current[index] == hash || previous[indexOf(hash, previous)] == hash) {
            return false;
        }
        current[index] = hash;
        if (++size == KEYS_PER_GENERATION) {
            long[] oldest = previous;
            Arrays.fill(oldest, 0);
            previous = current;
            current = oldest;
            size = 0;
        }
        return true;
    }

    private static int indexOf(long hash, long[] table) {
        int index = (int) hash & MASK;
        while (table[index] != 0 && table[index] != hash) {
            index = (index + 1) & MASK;
        }
        return index;
    }
}
