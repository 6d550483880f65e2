package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.sync.internal.transfer.source.ValueSizeLimit;
import java.util.concurrent.Semaphore;

/**
 * Limits the heap used by values that the workers of a key-by-key copy have read but not yet written. The limit equals the largest allowed
 * value. Thread-safe.
 */
final class ValueMemoryLimiter {
    private static final int BYTES_PER_PERMIT = 1 << 10;

    private final int totalPermits;

    /** Fair, or small values would keep a large one waiting for ever. */
    private final Semaphore permits;

    ValueMemoryLimiter(long heapBytes) {
        this.totalPermits = Math.toIntExact(ValueSizeLimit.maxBytes(heapBytes) / BYTES_PER_PERMIT);
        this.permits = new Semaphore(totalPermits, true);
    }

    /** Blocks until the memory is available. The caller must hold none already, and must {@link #release} it. */
    void acquire(long bytes) throws InterruptedException {
        permits.acquire(permitsFor(bytes));
    }

    void release(long bytes) {
        permits.release(permitsFor(bytes));
    }

    private int permitsFor(long bytes) {
        return (int) Math.min(totalPermits, bytes / BYTES_PER_PERMIT);
    }
}
