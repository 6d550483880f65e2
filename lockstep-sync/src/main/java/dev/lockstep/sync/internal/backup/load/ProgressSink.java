package dev.lockstep.sync.internal.backup.load;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.backup.memory.MemoryGuard;
import dev.lockstep.sync.internal.transfer.target.TargetKeyScan;

/** Receives the progress of a load, and may abort it by throwing. */
@FunctionalInterface
interface ProgressSink {

    /** Reports that more bytes of the files have been processed; 0 for other work. */
    void advance(long bytes) throws RetryLaterException, InterruptedException;

    /** As {@link #advance}, but sends nothing to the target, where a command may be half sent. */
    default void advanceWithinValue(long bytes) throws RetryLaterException, InterruptedException {
        advance(bytes);
    }

    /** Returns a sink that also polls the guard, whenever the target's connections may be used. */
    default ProgressSink polling(MemoryGuard guard) {
        ProgressSink plain = this;
        return new ProgressSink() {
            @Override
            public void advance(long bytes) throws RetryLaterException, InterruptedException {
                plain.advance(bytes);
                guard.poll();
            }

            @Override
            public void advanceWithinValue(long bytes) throws RetryLaterException, InterruptedException {
                plain.advance(bytes);
            }
        };
    }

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
