package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.server.Distance;

/**
 * How much the reading of one key may ask for in a round.
 *
 * @param pages how many pages, at least one
 * @param pagesPerScan how many of them with one SSCAN or HSCAN
 * @param usualString how many bytes the first page of a string is expected to have
 */
record Allowance(int pages, int pagesPerScan, long usualString) {

    /** @param room the bytes that the round may still ask for */
    static Allowance of(long room, Distance distance, long usualString) {
        int pages = (int) Math.max(1, room / Size.PAGE_BYTES);
        return new Allowance(pages, Math.min(pages, ReadAhead.pagesPerScan(distance)), usualString);
    }
}
