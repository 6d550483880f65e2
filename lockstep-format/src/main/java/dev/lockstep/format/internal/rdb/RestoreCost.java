package dev.lockstep.format.internal.rdb;

/**
 * Estimates how long a RESTORE of one value keeps a server busy. The payload's length does not tell: a server spends its time on
 * allocating elements and on decompressing. Not thread-safe.
 */
final class RestoreCost {

    /** A separately stored element takes about as long as this many decompressed bytes. */
    private static final int BYTES_PER_STRING = 128;

    /** About 60,000 members of a sorted set, or 30 ms. */
    private static final long LIMIT_BYTES = 8 << 20;

    /** No shorter payload reaches the limit, since a string has at least one byte, and LZF expands less than 128 times. */
    static final long MIN_SLOW_PAYLOAD_BYTES = LIMIT_BYTES / BYTES_PER_STRING;

    private long strings;
    private long decodedBytes;
    private long longestBytes;

    void reset() {
        strings = 0;
        decodedBytes = 0;
        longestBytes = 0;
    }

    void addString(long decodedLength) {
        strings++;
        decodedBytes += decodedLength;
        longestBytes = Math.max(longestBytes, decodedLength);
    }

    /**
     * Returns the cost, which is also roughly the value's memory in a server, if the value should be written in pieces; otherwise 0. An
     * element beyond the limit would have to fit into the heap, and its command would be slow too.
     */
    long bytesIfWorthSplitting() {
        long bytes = decodedBytes + BYTES_PER_STRING * strings;
        return bytes > LIMIT_BYTES && strings > 1 && longestBytes <= LIMIT_BYTES ? bytes : 0;
    }
}
