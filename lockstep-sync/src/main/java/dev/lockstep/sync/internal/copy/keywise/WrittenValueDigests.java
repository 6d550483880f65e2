package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.format.internal.key.SipHash;
import dev.lockstep.sync.internal.transfer.source.DumpCost;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Remembers a hash of the value last written to the target for each key, so that a repeated scan writes only what has changed. Valid only
 * while the target loses no data. A key that does not fit into the table is written every time. Confined to one thread.
 */
final class WrittenValueDigests {

    /* A hash table with linear probing, in one array. An entry is three longs:
     * - The hash of the name; 0 if the entry is free.
     * - VALUE: the low 16 bits of the payload's length, then one bit for a large payload, and above it the hash of name and payload.
     * - EXPIRY: the expiry time in epoch milliseconds, or -1 for none. */

    private static final int VALUE = 1;
    private static final int EXPIRY = 2;
    private static final int LONGS_PER_ENTRY = 3;
    private static final int INITIAL_ENTRIES = 1 << 10;
    private static final long LENGTH_MASK = 0xffff;
    private static final long LARGE_BIT = LENGTH_MASK + 1;

    /** Differs from every expiry time. It needs a test of its own, since 0 is within the tolerance of -1. */
    private static final long UNKNOWN_EXPIRY = 0;

    enum LastWritten {
        NOTHING,
        /** A small value, or an unknown one because the table has been full. */
        SMALL,
        LARGE
    }

    /** How a value differs from the one that was last written. */
    enum Change {
        NONE,
        /** It has other bytes of the same length, which the reordering of a hash table causes too. */
        BYTES,
        LENGTH,
        EXPIRY,
        /** The key had no value. */
        NEW,
        /** The key is not in the table, which has been full: it may have had a value. */
        UNKNOWN
    }

    private final long maxBytes;
    private final SipHash hasher;
    private long[] table = new long[LONGS_PER_ENTRY * INITIAL_ENTRIES];
    private int size;
    private boolean hasAllKeys = true;

    /** @param hasher with a random key, so that nobody can make two values look the same */
    WrittenValueDigests(long maxBytes, SipHash hasher) {
        this.maxBytes = maxBytes;
        this.hasher = hasher;
    }

    /** Remembers a value that is about to be written. Two expiry times within the tolerance count as the same. */
    Change put(DatabaseKey key, byte[] payload, long expireAtMillis, long toleranceMillis) {
        long nameHash = hashOf(key, null);
        long valueHash = (hashOf(key, payload) & ~LENGTH_MASK & ~LARGE_BIT)
                | (payload.length & LENGTH_MASK)
                | (payload.length >= DumpCost.LARGE_BYTES ? LARGE_BIT : 0);
        int index = find(nameHash);
        Change change;
        if (table[index] == 0) {
            change = hasAllKeys ? Change.NEW : Change.UNKNOWN;
            if (!ensureCapacity()) {
                hasAllKeys = false;
                return change;
            }
            index = find(nameHash); // the table may have grown
            size++;
        } else if (table[index + VALUE] != valueHash) {
            change = ((table[index + VALUE] ^ valueHash) & LENGTH_MASK) == 0 ? Change.BYTES : Change.LENGTH;
        } else if (table[index + EXPIRY] == UNKNOWN_EXPIRY
                || Math.abs(table[index + EXPIRY] - expireAtMillis) > toleranceMillis) {
            change = Change.EXPIRY;
        } else {
            return Change.NONE;
        }
        table[index] = nameHash;
        table[index + VALUE] = valueHash;
        table[index + EXPIRY] = expireAtMillis;
        return change;
    }

    /** Makes the next {@link #put} of this key report a change. For an unknown key it only touches a free entry, which does no harm. */
    void forgetExpiry(DatabaseKey key) {
        table[find(hashOf(key, null)) + EXPIRY] = UNKNOWN_EXPIRY;
    }

    LastWritten lastWritten(DatabaseKey key) {
        int index = find(hashOf(key, null));
        if (table[index] == 0) {
            return hasAllKeys ? LastWritten.NOTHING : LastWritten.SMALL;
        }
        return (table[index + VALUE] & LARGE_BIT) == 0 ? LastWritten.SMALL : LastWritten.LARGE;
    }

    /** Forgets a key that is about to be deleted. Returns whether it had a value without an expiry time. */
    boolean remove(DatabaseKey key) {
        int hole = find(hashOf(key, null));
        if (table[hole] == 0) {
            return false;
        }
        boolean wasPersistent = table[hole + EXPIRY] < 0;
        table[hole] = 0;
        size--;
        // The following entries may have been placed past this one, and must stay reachable.
        for (int index = next(hole); table[index] != 0; index = next(index)) {
            long nameHash = table[index];
            table[index] = 0;
            int newIndex = find(nameHash);
            System.arraycopy(table, index, table, newIndex, LONGS_PER_ENTRY);
            table[newIndex] = nameHash;
        }
        return wasPersistent;
    }

    /** Makes room for one more entry, doubling the table beyond a load of 75%. Returns false if the table may not grow. */
    private boolean ensureCapacity() {
        if (4L * LONGS_PER_ENTRY * (size + 1) <= 3L * table.length) {
            return true;
        }
        if (2L * Long.BYTES * table.length > maxBytes || table.length > Integer.MAX_VALUE / 2) {
            return false;
        }
        long[] oldTable = table;
        table = new long[2 * oldTable.length];
        for (int index = 0; index < oldTable.length; index += LONGS_PER_ENTRY) {
            if (oldTable[index] != 0) {
                System.arraycopy(oldTable, index, table, find(oldTable[index]), LONGS_PER_ENTRY);
            }
        }
        return true;
    }

    /** The index of this name's entry, or of the free entry where it belongs. */
    private int find(long nameHash) {
        int index = LONGS_PER_ENTRY * (int) ((nameHash >>> 1) % (table.length / LONGS_PER_ENTRY));
        while (table[index] != 0 && table[index] != nameHash) {
            index = next(index);
        }
        return index;
    }

    private int next(int index) {
        return (index + LONGS_PER_ENTRY) % table.length;
    }

    /** Hashes the name, and the payload if there is one. The lowest bit is always set, since 0 marks a free entry. */
    private long hashOf(DatabaseKey key, byte @Nullable [] payload) {
        hasher.reset();
        hasher.add(((long) key.database() << Integer.SIZE) | key.name().remaining());
        hasher.add(key.name());
        if (payload != null) {
            hasher.add(ByteBuffer.wrap(payload));
        }
        hasher.finish();
        return hasher.low() | 1;
    }
}
