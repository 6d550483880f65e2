package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;

/**
 * Computes how much a comparison requests from a server at once, to hide network latency. A page is about 256 KiB of replies. The limits
 * bound the memory, and the time for which the server is blocked.
 */
public final class ReadAhead {

    /**
     * The interval between two pages. It is somewhat longer than a server needs for a page, so that other clients are served in between.
     */
    static final long PAGE_MILLIS = 3;

    private static final int MAX_PAGES = 64;
    private static final int MAX_PAGES_PER_SCAN = 8;
    private static final int MIN_BATCHES = 6;
    private static final int MAX_BATCHES = 24;
    /** One more concurrent batch is allowed for each such amount of round-trip time. */
    private static final long MILLIS_PER_BATCH = 5;

    private static final long HEAP_BYTES_PER_BATCH = 8 << 20;

    private ReadAhead() {}

    /** How many pages a server could answer during one round trip. */
    static int pagesPerRoundTrip(RoundTripTime roundTripTime) {
        return (int) Math.min(MAX_PAGES, 1 + roundTripTime.millis() / PAGE_MILLIS);
    }

    /** How many pages one SSCAN or HSCAN asks for. A cursor comes only with the reply, so only a larger count saves round trips. */
    public static int pagesPerScan(RoundTripTime roundTripTime) {
        return Math.min(MAX_PAGES_PER_SCAN, pagesPerRoundTrip(roundTripTime));
    }

    /**
     * How many batches of keys are read side by side, with a heap of so many bytes.
     *
     * @param parallelShards how many shards this machine has the cores to keep busy
     */
    public static int maxConcurrentBatches(RoundTripTime roundTripTime, int parallelShards, long heapBytes) {
        long forLatency = Math.min(MAX_BATCHES, MIN_BATCHES + roundTripTime.millis() / MILLIS_PER_BATCH);
        return (int)
                Math.max(MIN_BATCHES, Math.min(heapBytes / HEAP_BYTES_PER_BATCH, Math.max(parallelShards, forLatency)));
    }
}
