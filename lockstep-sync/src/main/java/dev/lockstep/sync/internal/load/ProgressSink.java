package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.sink.TargetKeyScan;

/** Receives the progress of a load, and may abort it by throwing. */
@FunctionalInterface
interface ProgressSink {

    /** Reports that more bytes of the files have been processed; 0 for other work. */
    void advance(long bytes) throws RetryLaterException, InterruptedException;

    /** Runs a scan of the target to its end, with a chance to abort after each page. */
    default void runScan(TargetKeyScan scan) throws RetryLaterException, InterruptedException {
        while (scan.scanNextPage()) {
            advance(0);
        }
    }

    /** Scales the progress so that several passes over the files count as one. The result is not thread-safe. */
    default ProgressSink dividedBy(int passes) {
        long[] remainder = {0};
        return bytes -> {
            long sum = remainder[0] + bytes;
            remainder[0] = sum % passes;
            advance(sum / passes);
        };
    }
}
