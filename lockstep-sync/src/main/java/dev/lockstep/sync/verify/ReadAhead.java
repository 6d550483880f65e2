package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.Distance;

/** How much is asked of a server at once, so that its distance costs little. The limits bound the memory, and the server's stalls. */
final class ReadAhead {

    /** Somewhat more than a server needs for a page. It serves other clients between two pages that arrive so far apart. */
    static final long PAGE_MILLIS = 3;

    private static final int MOST_PAGES = 64;
    private static final int MOST_PAGES_PER_SCAN = 8;
    private static final int FEWEST_BATCHES = 6;
    private static final int MOST_BATCHES = 24;
    private static final long MILLIS_PER_BATCH = 5;
    private static final long HEAP_PER_BATCH = 8 << 20;

    private ReadAhead() {}

    /** How many pages a server could answer during one round trip. */
    static int pages(Distance distance) {
        return (int) Math.min(MOST_PAGES, 1 + distance.millis() / PAGE_MILLIS);
    }

    /** How many pages one SSCAN or HSCAN asks for. A cursor comes only with the reply, so only a larger count saves round trips. */
    static int pagesPerScan(Distance distance) {
        return Math.min(MOST_PAGES_PER_SCAN, pages(distance));
    }

    /**
     * How many batches of keys are read side by side, with a heap of so many bytes.
     *
     * @param busy how many shards this machine has the cores to keep busy
     */
    static int batches(Distance distance, int busy, long heap) {
        long forDistance = Math.min(MOST_BATCHES, FEWEST_BATCHES + distance.millis() / MILLIS_PER_BATCH);
        return (int) Math.max(FEWEST_BATCHES, Math.min(heap / HEAP_PER_BATCH, Math.max(busy, forDistance)));
    }
}
