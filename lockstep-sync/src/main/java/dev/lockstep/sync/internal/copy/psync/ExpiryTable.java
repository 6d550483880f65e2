package dev.lockstep.sync.internal.copy.psync;

import java.util.Arrays;
import java.util.function.LongSupplier;

/**
 * Maps 64-bit hashes of keys to times, in bounded memory. The caller advances a <em>horizon</em>; times before it no longer matter. A full
 * table evicts the latest times, and is {@link #isComplete incomplete} until the horizon has passed them. Confined to one thread.
 */
final class ExpiryTable {

    /* Open addressing with linear probing. Entries are never removed singly: a segment drops the times before the horizon when it is
     * rebuilt. Segments keep each rebuild short and its extra memory small. */

    /** The table has no entry for the key. */
    static final long UNKNOWN = -1;

    /** The key cannot expire. Like any time before the horizon, this may turn into {@link #UNKNOWN}. */
    static final long NONE = 0;

    private static final int SEGMENTS = 256;
    private static final int MIN_CAPACITY = 8;
    private static final int MAX_CAPACITY = 1 << 24;
    private static final int ENTRY_BYTES = 2 * Long.BYTES;

    private final LongSupplier maxBytes;

    /** Each segment has pairs of a hash and a time. The hash 0 marks a free pair, so stored hashes have their lowest bit set. */
    private final long[][] segments = new long[SEGMENTS][0];

    private final int[] sizes = new int[SEGMENTS];
    private long horizonMillis = NONE + 1;
    private long maxMillis = NONE;
    private long minEvictedMillis;
    private long maxEvictedMillis = NONE;

    ExpiryTable(LongSupplier maxBytes) {
        this.maxBytes = maxBytes;
    }

    void setHorizon(long millis) {
        horizonMillis = Math.max(NONE + 1, millis);
    }

    /** Whether it has every entry that matters. */
    boolean isComplete() {
        return maxEvictedMillis < horizonMillis;
    }

    /** While it is incomplete, no evicted time that matters is earlier than this. */
    long minEvictedMillis() {
        return minEvictedMillis;
    }

    /** Whether no entry that it was ever given matters. */
    boolean isEmpty() {
        return maxMillis < horizonMillis;
    }

    /** Returns the time, {@link #NONE} if that is before the horizon, or {@link #UNKNOWN}. */
    long get(long hash) {
        long[] pairs = segments[segmentOf(hash)];
        int index = indexOf(pairs, hash);
        long millis = index < 0 || pairs[index] == 0 ? UNKNOWN : pairs[index + 1];
        return millis == UNKNOWN || millis >= horizonMillis ? millis : NONE;
    }

    void put(long hash, long millis) {
        int segment = segmentOf(hash);
        int capacity = segments[segment].length / 2;
        if (sizes[segment] >= capacity * 3 / 4) {
            rebuild(segment);
        }
        insert(segment, hash, millis);
        maxMillis = Math.max(maxMillis, millis);
    }

    private void insert(int segment, long hash, long millis) {
        long[] pairs = segments[segment];
        int index = indexOf(pairs, hash);
        if (pairs[index] == 0) {
            sizes[segment]++;
        }
        pairs[index] = hash | 1;
        pairs[index + 1] = millis;
    }

    private static int segmentOf(long hash) {
        return (int) (hash >>> 1) & (SEGMENTS - 1);
    }

    /** The index of the hash, or of the free pair where it belongs; -1 if there are no pairs. */
    private static int indexOf(long[] pairs, long hash) {
        if (pairs.length == 0) {
            return -1;
        }
        int index = 2 * (int) (((hash >>> 32) * (pairs.length / 2)) >>> 32); // scales the hash's upper half to a pair
        while (pairs[index] != 0 && pairs[index] != (hash | 1)) {
            index = index + 2 == pairs.length ? 0 : index + 2;
        }
        return index;
    }

    /** Drops the times before the horizon, and resizes the segment. If over 5/8 of the largest size remain, it evicts down to half. */
    private void rebuild(int segment) {
        long[] old = segments[segment];
        long[] times = new long[sizes[segment]];
        int count = 0;
        for (int i = 1; i < old.length; i += 2) {
            if (old[i] >= horizonMillis) {
                times[count++] = old[i];
            }
        }
        int maxCapacity = Math.clamp(maxBytes.getAsLong() / SEGMENTS / ENTRY_BYTES, MIN_CAPACITY, MAX_CAPACITY);
        long evictFromMillis = Long.MAX_VALUE;
        if (count > maxCapacity * 5 / 8) {
            Arrays.sort(times, 0, count);
            evictFromMillis = times[maxCapacity / 2];
            minEvictedMillis = isComplete() ? evictFromMillis : Math.min(minEvictedMillis, evictFromMillis);
            maxEvictedMillis = Math.max(maxEvictedMillis, times[count - 1]);
        }
        segments[segment] = new long[2 * Math.min(maxCapacity, MIN_CAPACITY + 3 * count)];
        sizes[segment] = 0;
        for (int i = 0; i < old.length; i += 2) {
            if (old[i + 1] >= horizonMillis && old[i + 1] < evictFromMillis) {
                insert(segment, old[i], old[i + 1]);
            }
        }
    }

    void clear() {
        Arrays.fill(segments, new long[0]);
        Arrays.fill(sizes, 0);
        maxMillis = NONE;
        maxEvictedMillis = NONE;
    }
}
