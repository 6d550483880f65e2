package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.sink.KeyWalk;
import dev.lockstep.sync.internal.failure.RetryLaterException;

/** Learns how far a load is, and ends it by throwing if it must not go on. */
@FunctionalInterface
interface ProgressSink {

    /** So many more bytes of the files are done; 0 for other work. */
    void advance(long bytes) throws RetryLaterException, InterruptedException;

    /** Runs a walk to its end, and can end the load after each page. */
    default void follow(KeyWalk walk) throws RetryLaterException, InterruptedException {
        while (walk.page()) {
            advance(0);
        }
    }

    /** For so many passes over the files, which together count as one. Not thread-safe. */
    default ProgressSink dividedBy(int passes) {
        long[] remainder = {0};
        return bytes -> {
            long sum = remainder[0] + bytes;
            remainder[0] = sum % passes;
            advance(sum / passes);
        };
    }
}
