package dev.lockstep.format.internal.key;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A compact set of Redis keys, stored as 128-bit keyed hashes in an open-addressing table. It is wrong only on a hash collision, which
 * cannot be constructed without the hash key. It takes about 24 to 48 bytes per key. Confined to one thread.
 *
 * <p>A set that exceeds its optional limit keeps only the first partition of the hash space: a half, then a quarter, and so on. The caller
 * then goes through the others with {@link #nextPartition}, and adds all keys again for each. That trades time for memory.
 */
public final class KeyHashSet {

    private static final int MIN_CAPACITY = 1 << 10;
    private static final int ENTRY_BYTES = 2 * Long.BYTES;

    private final SipHash hasher;
    /** Pairs of high and low hash words. Two zeros mark a free entry. */
    private long[] table = new long[2 * MIN_CAPACITY];

    private final int maxKeys;
    private int size;
    private boolean containsZeroHash;
    /** A power of two. */
    private int partitionCount = 1;

    private int currentPartition;

    public KeyHashSet(HashKey key) {
        this(key, Integer.MAX_VALUE);
    }

    /**
     * @param key of the hash; clients must not be able to guess it
     * @param maxKeys about how many keys the set holds at a time
     */
    public KeyHashSet(HashKey key, int maxKeys) {
        this.hasher = key.newHasher();
        this.maxKeys = maxKeys;
    }

    /** Returns the key limit for a set that may use a sixteenth of this heap. While the table is resized, it needs that much again. */
    public static int maxKeysForHeap(long heapBytes) {
        return maxKeysForTable(heapBytes / 16);
    }

    /** How many keys fit into a table of so many bytes: 70% of its entries, which is safely below the 75% at which it grows. */
    public static int maxKeysForTable(long bytes) {
        long entries = Long.highestOneBit(Math.max(MIN_CAPACITY, bytes / ENTRY_BYTES));
        return (int) (Math.min(1 << 27, entries) / 10 * 7);
    }

    /** Adds a key, if it belongs to the current partition. */
    public void add(int database, ByteBuffer key) {
        hasher.hashKey(database, key);
        if (!isInCurrentPartition(hasher.high())) {
            return;
        }
        if (isZero(hasher.high(), hasher.low())) {
            containsZeroHash = true;
            return;
        }
        ensureCapacity(size + 1);
        size += put(table, hasher.high(), hasher.low());
        if (size > maxKeys && currentPartition == 0) { // the first pass fixes the number of partitions
            partitionCount *= 2;
            rehash(table.length);
        }
    }

    /**
     * Adds all keys of another set that uses the same hash key. Neither set may have a size limit.
     *
     * @return true if the two sets had no key in common
     */
    public boolean addAll(KeyHashSet other) {
        int expected = size() + other.size();
        ensureCapacity(expected);
        for (int i = 0; i < other.table.length; i += 2) {
            if (!isZero(other.table[i], other.table[i + 1])) {
                size += put(table, other.table[i], other.table[i + 1]);
            }
        }
        containsZeroHash |= other.containsZeroHash;
        return size() == expected;
    }

    public void remove(int database, ByteBuffer key) {
        hasher.hashKey(database, key);
        containsZeroHash &= !isZero(hasher.high(), hasher.low());
        int index = findIndex(table, hasher.high(), hasher.low());
        if (isZero(table[index], table[index + 1])) {
            return;
        }
        Arrays.fill(table, index, index + 2, 0);
        size--;
        // Probing stops at a free entry, so the following hashes are reinserted.
        int mask = table.length - 2;
        for (index = (index + 2) & mask; !isZero(table[index], table[index + 1]); index = (index + 2) & mask) {
            long high = table[index];
            long low = table[index + 1];
            Arrays.fill(table, index, index + 2, 0);
            put(table, high, low);
        }
    }

    /** Whether the set holds every added key. False once it has exceeded its limit and keeps only one partition. */
    public boolean isComplete() {
        return partitionCount == 1;
    }

    private boolean isInCurrentPartition(long high) {
        return (high & (partitionCount - 1)) == currentPartition;
    }

    /** Advances to the next partition, for which the caller must add all keys again. Returns false if there is none. */
    public boolean nextPartition() {
        currentPartition++;
        size = 0;
        containsZeroHash = false;
        Arrays.fill(table, 0);
        return currentPartition < partitionCount;
    }

    /** Whether a key belongs to the current partition, and was not added. */
    public boolean isKnownAbsent(int database, ByteBuffer key) {
        hasher.hashKey(database, key);
        return isInCurrentPartition(hasher.high()) && !containsLastHashed();
    }

    public boolean contains(int database, ByteBuffer key) {
        hasher.hashKey(database, key);
        return containsLastHashed();
    }

    private boolean containsLastHashed() {
        if (isZero(hasher.high(), hasher.low())) {
            return containsZeroHash;
        }
        int index = findIndex(table, hasher.high(), hasher.low());
        return !isZero(table[index], table[index + 1]);
    }

    private static boolean isZero(long high, long low) {
        return (high | low) == 0;
    }

    public int size() {
        return size + (containsZeroHash ? 1 : 0);
    }

    /** Doubles the table until so many keys fill at most three quarters of it. */
    private void ensureCapacity(int keys) {
        while (4L * keys > 3L * (table.length / 2)) {
            rehash(2 * table.length);
        }
    }

    /** Moves the hashes of the current partition to a new table. */
    private void rehash(int length) {
        long[] newTable = new long[length];
        int moved = 0;
        for (int i = 0; i < table.length; i += 2) {
            if (!isZero(table[i], table[i + 1]) && isInCurrentPartition(table[i])) {
                moved += put(newTable, table[i], table[i + 1]);
            }
        }
        table = newTable;
        size = moved;
    }

    /** Inserts a hash. Returns 1 if it was new, and 0 if the table already had it. */
    private static int put(long[] into, long high, long low) {
        int index = findIndex(into, high, low);
        if (!isZero(into[index], into[index + 1])) {
            return 0;
        }
        into[index] = high;
        into[index + 1] = low;
        return 1;
    }

    /** The index of a hash, or the free index where it belongs. */
    private static int findIndex(long[] entries, long high, long low) {
        int mask = entries.length - 2;
        int index = (int) (low << 1) & mask;
        while (!isZero(entries[index], entries[index + 1]) && (entries[index] != high || entries[index + 1] != low)) {
            index = (index + 2) & mask;
        }
        return index;
    }
}
