package dev.lockstep.sync.internal.key;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A set of keys, stored as 128-bit hashes. It errs only if two keys have the same hash, which nobody can arrange
 * without the hash key.
 *
 * <p>Takes about 24 to 48 bytes for each key, whatever its length, up to a bound if there is one. Confined to one thread.
 */
public final class KeyHashes {
    /* If the keys exceed the bound, the set keeps only a part of the hash space: a half, then a quarter, and so on. The caller then
     * goes through the parts, and adds all keys again for each. That trades time for memory, and needs no file. */

    private static final int SMALLEST = 1 << 10;

    private final SipHash hash;
    private long[] table = new long[2 * SMALLEST];
    private final int most;
    private int size;
    private boolean holdsZero;
    /** The number of parts, a power of two. */
    private int parts = 1;

    private int part;

    /** A set without a bound. */
    public KeyHashes(HashKey key) {
        this(key, Integer.MAX_VALUE);
    }

    /**
     * @param key of the hash; clients must not be able to guess it
     * @param most about how many keys the set holds at a time
     */
    public KeyHashes(HashKey key, int most) {
        this.hash = key.hash();
        this.most = most;
    }

    /** How many keys fit into a sixteenth of so many bytes. The table needs as much again while it is resized. */
    public static int most(long memory) {
        return fitting(memory / 16);
    }

    /** How many keys fit into a table of so many bytes. */
    public static int fitting(long bytes) {
        long places = Long.highestOneBit(Math.max(SMALLEST, bytes / 16));
        return (int) (Math.min(1 << 27, places) / 10 * 7);
    }

    /** Adds a key, if it belongs to the present part. */
    public void add(int database, ByteBuffer key) {
        hash(database, key);
        if (!isOfPart(hash.high())) {
            return;
        }
        if (isZero(hash.high(), hash.low())) {
            holdsZero = true;
            return;
        }
        if (4L * (size + 1) > 3L * (table.length / 2)) {
            grow();
        }
        size += put(table, hash.high(), hash.low());
        if (size > most && part == 0) {
            parts *= 2;
            refill(table.length);
        }
    }

    /** Adds the keys of another set with the same hash key; false if this one had any of them. Neither may have a bound. */
    public boolean addAll(KeyHashes other) {
        int expected = size() + other.size();
        while (4L * expected > 3L * (table.length / 2)) {
            grow();
        }
        for (int i = 0; i < other.table.length; i += 2) {
            if (!isZero(other.table[i], other.table[i + 1])) {
                size += put(table, other.table[i], other.table[i + 1]);
            }
        }
        holdsZero |= other.holdsZero;
        return size() == expected;
    }

    public void remove(int database, ByteBuffer key) {
        hash(database, key);
        holdsZero &= !isZero(hash.high(), hash.low());
        int at = place(table, hash.high(), hash.low());
        if (isZero(table[at], table[at + 1])) {
            return;
        }
        Arrays.fill(table, at, at + 2, 0);
        size--;
        // A search ends at a free place, so the hashes after it move up.
        int mask = table.length - 2;
        for (at = (at + 2) & mask; !isZero(table[at], table[at + 1]); at = (at + 2) & mask) {
            long high = table[at];
            long low = table[at + 1];
            Arrays.fill(table, at, at + 2, 0);
            put(table, high, low);
        }
    }

    /** False once it has had to drop keys. */
    public boolean isComplete() {
        return parts == 1;
    }

    private boolean isOfPart(long high) {
        return (high & (parts - 1)) == part;
    }

    /** Goes to the next part, for which the caller adds all keys again; false if there is none. */
    public boolean nextPart() {
        part++;
        size = 0;
        holdsZero = false;
        Arrays.fill(table, 0);
        return part < parts;
    }

    /** Whether a key is known to be absent: it belongs to the present part, and was not added. */
    public boolean lacks(int database, ByteBuffer key) {
        hash(database, key);
        return isOfPart(hash.high()) && !containsHash();
    }

    public boolean contains(int database, ByteBuffer key) {
        hash(database, key);
        return containsHash();
    }

    private boolean containsHash() {
        if (isZero(hash.high(), hash.low())) {
            return holdsZero;
        }
        int at = place(table, hash.high(), hash.low());
        return !isZero(table[at], table[at + 1]);
    }

    private void hash(int database, ByteBuffer key) {
        hash.reset();
        hash.add(database);
        hash.add(key);
        hash.finish();
    }

    private static boolean isZero(long high, long low) {
        return (high | low) == 0;
    }

    public int size() {
        return size + (holdsZero ? 1 : 0);
    }

    private void grow() {
        refill(2 * table.length);
    }

    /** Moves the hashes of the present part to a new table. */
    private void refill(int length) {
        long[] other = new long[length];
        int moved = 0;
        for (int i = 0; i < table.length; i += 2) {
            if (!isZero(table[i], table[i + 1]) && isOfPart(table[i])) {
                moved += put(other, table[i], table[i + 1]);
            }
        }
        table = other;
        size = moved;
    }

    /** Returns how many were added. */
    private static int put(long[] into, long high, long low) {
        int at = place(into, high, low);
        if (!isZero(into[at], into[at + 1])) {
            return 0;
        }
        into[at] = high;
        into[at + 1] = low;
        return 1;
    }

    /** The index of a hash, or the free index where it belongs. */
    private static int place(long[] in, long high, long low) {
        int mask = in.length - 2;
        int at = (int) (low << 1) & mask;
        while (!isZero(in[at], in[at + 1]) && (in[at] != high || in[at + 1] != low)) {
            at = at + 2 & mask;
        }
        return at;
    }
}
