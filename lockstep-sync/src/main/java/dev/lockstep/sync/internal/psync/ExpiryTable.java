package dev.lockstep.sync.internal.psync;

import dev.lockstep.sync.internal.key.SipHash;
import java.nio.ByteBuffer;

/**
 * Remembers when keys expire in the target, so that {@link LateWriteDetector} can tell without a query that a write came too late. It is a
 * lossy hash table of up to 2 MB: when full, it keeps the keys that expire soonest, and about one key in 500,000 is mistaken for another.
 * Confined to one thread.
 */
final class ExpiryTable {
    /* A key's hash selects a row. Each cell holds a fingerprint (other bits of the hash) above the time in milliseconds; 0 is empty. */

    static final long UNKNOWN = -1;

    private static final int MAX_CELLS = 1 << 18;
    private static final int CELLS_PER_ROW = 8;
    /** Enough until the year 2109. */
    private static final long TIME_MASK = (1L << 42) - 1;
    /** An entry that expired this long ago may be overwritten, since a copy that has caught up never applies a write that late. */
    private static final long STALE_MILLIS = 30_000;

    private final SipHash hash;
    private final int size;
    private long[] cells = new long[0];
    private boolean scanned;

    private record Location(int rowStart, long fingerprint) {}

    /** @param maxBytes how much of the heap it may take */
    ExpiryTable(SipHash hash, long maxBytes) {
        this.size = (int) Long.highestOneBit(Math.max(CELLS_PER_ROW, Math.min(MAX_CELLS, maxBytes / Long.BYTES)));
        this.hash = hash;
    }

    /** Forgets a key, and returns its time or {@link #UNKNOWN}. */
    long remove(int database, ByteBuffer key) {
        return remove(locate(database, key));
    }

    private long remove(Location location) {
        int rowStart = location.rowStart();
        for (int i = rowStart; i < Math.min(rowStart + CELLS_PER_ROW, cells.length); i++) {
            long cell = cells[i];
            if (cell != 0 && (cell & ~TIME_MASK) == location.fingerprint()) {
                cells[i] = 0;
                return cell & TIME_MASK;
            }
        }
        return UNKNOWN;
    }

    private Location locate(int database, ByteBuffer key) {
        hash.reset();
        hash.add(database);
        hash.add(key);
        hash.finish();
        return new Location((int) hash.low() & (size - CELLS_PER_ROW), hash.high() & ~TIME_MASK);
    }

    /** Stores a key's expiry time, in epoch milliseconds. Forgets the key instead if it expires never, or after the year 2109. */
    void put(int database, ByteBuffer key, long expireAtMillis, long nowMillis) {
        Location location = locate(database, key);
        remove(location);
        if (expireAtMillis <= 0 || expireAtMillis > TIME_MASK) {
            return;
        }
        cells = cells.length == 0 ? new long[size] : cells;
        int rowStart = location.rowStart();
        int latest = rowStart;
        for (int i = rowStart; i < rowStart + CELLS_PER_ROW; i++) {
            if (cells[i] == 0 || (cells[i] & TIME_MASK) < nowMillis - STALE_MILLIS) {
                cells[i] = location.fingerprint() | expireAtMillis;
                return;
            }
            latest = (cells[i] & TIME_MASK) > (cells[latest] & TIME_MASK) ? i : latest;
        }
        if (expireAtMillis < (cells[latest] & TIME_MASK)) {
            cells[latest] = location.fingerprint() | expireAtMillis;
        }
    }

    /** Whether it has been given the times of all keys of the target. */
    boolean isScanned() {
        return scanned;
    }

    void setScanned(boolean isScanned) {
        scanned = isScanned;
    }

    /** Forgets everything, for a new full copy. */
    void clear() {
        cells = new long[0];
        scanned = false;
    }
}
