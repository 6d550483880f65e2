package dev.lockstep.sync.internal.load;

import dev.lockstep.sync.internal.trouble.RetryLaterException;

/** Learns how far a load is, and ends it by throwing if it must not go on. */
@FunctionalInterface
interface ProgressSink {

    /** So many more bytes of the files are done; 0 for other work. */
    void advance(long bytes) throws RetryLaterException, InterruptedException;
}
