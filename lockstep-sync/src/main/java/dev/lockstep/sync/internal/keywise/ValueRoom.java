package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.source.WholeValues;
import java.util.concurrent.Semaphore;

/** The heap for the values that all workers have read and not written yet. It is as large as the largest value. Thread-safe. */
final class ValueRoom {
    private static final int UNIT = 1 << 10;

    private final int units;

    /** Fair, or small values would keep a large one waiting for ever. */
    private final Semaphore free;

    ValueRoom(long heapBytes) {
        this.units = Math.toIntExact(WholeValues.mostBytes(heapBytes) / UNIT);
        this.free = new Semaphore(units, true);
    }

    /** Waits for room. The caller must hold none, and must {@link #leave} it. */
    void enter(long bytes) throws InterruptedException {
        free.acquire(unitsOf(bytes));
    }

    void leave(long bytes) {
        free.release(unitsOf(bytes));
    }

    private int unitsOf(long bytes) {
        return (int) Math.min(units, bytes / UNIT);
    }
}
