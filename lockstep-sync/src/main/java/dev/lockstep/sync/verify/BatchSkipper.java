package dev.lockstep.sync.verify;

import java.util.concurrent.atomic.AtomicInteger;

/** Suspends a shortcut for some batches after it has failed for most keys of a batch, since those keys are read twice. Thread-safe. */
final class BatchSkipper {

    static final int SKIPPED_BATCHES = 32;

    private final AtomicInteger batchesToSkip = new AtomicInteger();

    /** Call it once for each batch. */
    boolean skipsBatch() {
        return batchesToSkip.getAndUpdate(batches -> Math.max(0, batches - 1)) > 0;
    }

    void record(int tried, int succeeded) {
        batchesToSkip.set(2 * succeeded < tried ? SKIPPED_BATCHES : 0);
    }
}
