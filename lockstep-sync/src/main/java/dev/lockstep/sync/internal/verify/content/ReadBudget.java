package dev.lockstep.sync.internal.verify.content;

import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import dev.lockstep.sync.internal.verify.side.ContentSize;
import dev.lockstep.sync.internal.verify.side.ReadAhead;

/**
 * How much of one key's value a comparison may request in one round trip, in pages of about 256 KiB.
 *
 * @param pages how many pages, at least one
 * @param pagesPerScan how many of them with one SSCAN or HSCAN
 * @param expectedStringBytes the expected size of the first page of a string
 */
record ReadBudget(int pages, int pagesPerScan, long expectedStringBytes) {

    /** @param bytesLeft the bytes that the round may still ask for */
    static ReadBudget of(long bytesLeft, RoundTripTime roundTripTime, long expectedStringBytes) {
        int pages = (int) Math.max(1, bytesLeft / ContentSize.PAGE_BYTES);
        return new ReadBudget(pages, Math.min(pages, ReadAhead.pagesPerScan(roundTripTime)), expectedStringBytes);
    }
}
