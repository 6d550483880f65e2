package dev.lockstep.sync.internal.verify.scan;

import java.util.concurrent.atomic.AtomicInteger;

/**
 * Suspends a shortcut after it has failed for most keys of a batch, since those keys are read twice. An occasional batch tries it again.
 * Thread-safe.
 */
final class BatchSkipper {

    private static final int BATCHES_PER_TRIAL = 32;

    /** 0 while the shortcut is not suspended. */
    private final AtomicInteger batchesUntilTrial = new AtomicInteger();

    /** Counts a batch, and returns whether it is to go without the shortcut. */
    boolean skipNextBatch() {
        // The batch that finds 1 is the trial, and restarts the countdown.
        return batchesUntilTrial.getAndUpdate(left -> left == 1 ? BATCHES_PER_TRIAL : Math.max(0, left - 1)) > 1;
    }

    void record(int tried, int succeeded) {
        batchesUntilTrial.set(2 * succeeded < tried ? BATCHES_PER_TRIAL : 0);
    }
}
