package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.key.SipHash;
import dev.lockstep.sync.internal.source.DumpCost;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Remembers a hash of the value that was last written to the target for each key, so that a round writes only what has changed. That holds
 * only while the target loses nothing. A key for which the table has no room is written each time. Confined to one thread.
 */
final class Digests {

    /* Open addressing with linear probing. An entry has the hash of the name, the hash of name and payload, and the expiry time.
     * The low bits of the second hash are those of the payload's length, and the next one says whether the payload is large. */

    private static final int WIDTH = 3;
    private static final int FIRST_ENTRIES = 1 << 10;
    private static final long LENGTH_BITS = 0xffff;
    private static final long LARGE_BIT = LENGTH_BITS + 1;

    /** What was last written for a key. */
    enum Last {
        NOTHING,
        /** Or unknown, because the table has been full. */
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

    private final long mostBytes;
    private final SipHash hash;
    private long[] table = new long[WIDTH * FIRST_ENTRIES];
    private int size;
    private boolean complete = true;

    /** @param hash with a random key, so that nobody can make two values look the same */
    Digests(long mostBytes, SipHash hash) {
        this.mostBytes = mostBytes;
        this.hash = hash;
    }

    /**
     * Remembers a value that is about to be written.
     *
     * @param toleranceMillis by how much two readings of the same expiry time may differ
     */
    Change put(DatabaseKey key, byte[] payload, long expireAt, long toleranceMillis) {
        long name = hash(key, null);
        long value = (hash(key, payload) & ~LENGTH_BITS & ~LARGE_BIT)
                | (payload.length & LENGTH_BITS)
                | (payload.length >= DumpCost.LARGE_BYTES ? LARGE_BIT : 0);
        int at = find(name);
        Change change;
        if (table[at] == 0) {
            change = complete ? Change.NEW : Change.UNKNOWN;
            if (!makeRoom()) {
                complete = false;
                return change;
            }
            at = find(name);
            size++;
        } else if (table[at + 1] != value) {
            change = ((table[at + 1] ^ value) & LENGTH_BITS) == 0 ? Change.BYTES : Change.LENGTH;
        } else if (Math.abs(table[at + 2] - expireAt) > toleranceMillis) {
            change = Change.EXPIRY;
        } else {
            return Change.NONE;
        }
        table[at] = name;
        table[at + 1] = value;
        table[at + 2] = expireAt;
        return change;
    }

    /** Lets the next value of this key count as changed, if it expires. */
    void forgetExpiry(DatabaseKey key) {
        table[find(hash(key, null)) + 2] = 0;
    }

    Last last(DatabaseKey key) {
        int at = find(hash(key, null));
        if (table[at] == 0) {
            return complete ? Last.NOTHING : Last.SMALL;
        }
        return (table[at + 1] & LARGE_BIT) == 0 ? Last.SMALL : Last.LARGE;
    }

    /** Forgets a key that is about to be deleted. Returns whether it had a value without an expiry time. */
    boolean remove(DatabaseKey key) {
        int hole = find(hash(key, null));
        if (table[hole] == 0) {
            return false;
        }
        boolean wasPersistent = table[hole + 2] < 0;
        table[hole] = 0;
        size--;
        // The following entries may have been placed past this one, and must stay reachable.
        for (int at = next(hole); table[at] != 0; at = next(at)) {
            long name = table[at];
            table[at] = 0;
            int place = find(name);
            System.arraycopy(table, at, table, place, WIDTH);
            table[place] = name;
        }
        return wasPersistent;
    }

    private boolean makeRoom() {
        if (4L * WIDTH * (size + 1) <= 3L * table.length) {
            return true;
        }
        if (2L * Long.BYTES * table.length > mostBytes || table.length > Integer.MAX_VALUE / 2) {
            return false;
        }
        long[] before = table;
        table = new long[2 * before.length];
        for (int at = 0; at < before.length; at += WIDTH) {
            if (before[at] != 0) {
                System.arraycopy(before, at, table, find(before[at]), WIDTH);
            }
        }
        return true;
    }

    /** The place of this name, or the free one where it belongs. */
    private int find(long name) {
        int at = WIDTH * (int) ((name >>> 1) % (table.length / WIDTH));
        while (table[at] != 0 && table[at] != name) {
            at = next(at);
        }
        return at;
    }

    private int next(int at) {
        return (at + WIDTH) % table.length;
    }

    /** Never 0, which stands for a free place. */
    private long hash(DatabaseKey key, byte @Nullable [] payload) {
        hash.reset();
        hash.add(((long) key.database() << Integer.SIZE) | key.name().remaining());
        hash.add(key.name());
        if (payload != null) {
            hash.add(ByteBuffer.wrap(payload));
        }
        hash.finish();
        return hash.low() | 1;
    }
}
