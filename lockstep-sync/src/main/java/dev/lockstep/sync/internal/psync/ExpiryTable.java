package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.key.SipHash;
import java.nio.ByteBuffer;

/**
 * Remembers in up to 2 MB when keys expire in the target. If there is no room for all, it keeps those that expire soonest. About one key in
 * 500,000 is taken for another. Confined to one thread.
 */
final class ExpiryTable {
    /* A key's hash chooses a row. Each cell has some other bits of the hash, and the time. */

    static final long UNKNOWN = -1;

    private static final int MOST_CELLS = 1 << 18;
    private static final int ROW = 8;
    /** Enough until the year 2109. */
    private static final long TIME_BITS = (1L << 42) - 1;
    /** No write to a key that has expired is so late while times have no grace. */
    private static final long STALE_MILLIS = 30_000;

    private final SipHash hash;
    private final int size;
    private long[] cells = new long[0];
    private boolean scanned;

    // Of the key that was looked up last.
    private int row;
    private long mark;

    /** @param bytes how much of the heap it may take */
    ExpiryTable(SipHash hash, long bytes) {
        this.size = (int) Long.highestOneBit(Math.max(ROW, Math.min(MOST_CELLS, bytes / Long.BYTES)));
        this.hash = hash;
    }

    /** Forgets a key, and returns its time or {@link #UNKNOWN}. */
    long remove(int database, ByteBuffer key) {
        hash.reset();
        hash.add(database);
        hash.add(key);
        hash.finish();
        row = (int) hash.low() & (size - ROW);
        mark = hash.high() & ~TIME_BITS;
        for (int i = row; i < Math.min(row + ROW, cells.length); i++) {
            long cell = cells[i];
            if (cell != 0 && (cell & ~TIME_BITS) == mark) {
                cells[i] = 0;
                return cell & TIME_BITS;
            }
        }
        return UNKNOWN;
    }

    /** @param time milliseconds since 1970; one that is negative or has grace counts as none */
    void put(int database, ByteBuffer key, long time, long now) {
        remove(database, key);
        if (time <= 0 || time > TIME_BITS) {
            return;
        }
        cells = cells.length == 0 ? new long[size] : cells;
        int latest = row;
        for (int i = row; i < row + ROW; i++) {
            if (cells[i] == 0 || (cells[i] & TIME_BITS) < now - STALE_MILLIS) {
                cells[i] = mark | time;
                return;
            }
            latest = (cells[i] & TIME_BITS) > (cells[latest] & TIME_BITS) ? i : latest;
        }
        if (time < (cells[latest] & TIME_BITS)) {
            cells[latest] = mark | time;
        }
    }

    /** Whether it has been given the times of all keys of the target. */
    boolean isScanned() {
        return scanned;
    }

    void scanned() {
        scanned = true;
    }

    /** Forgets everything, for a new full copy. */
    void clear() {
        cells = new long[0];
        scanned = false;
    }
}
