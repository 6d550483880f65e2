package dev.lockstep.sync.verify;

import java.util.ArrayList;
import java.util.List;

/**
 * The keys that a scan has read on both sides, until it is known that they did not change meanwhile. The others may have matched by chance,
 * and become suspects. Many batches share one wait for the source's reports. Thread-safe.
 */
final class UnconfirmedReads {

    private static final long MAX_BYTES = 1 << 20;
    private static final int KEY_OVERHEAD_BYTES = 32;

    /** @param caughtUpNanos the target had every write before this time when the keys were read */
    private record Batch(List<byte[]> keys, long caughtUpNanos) {}

    private final WriteMonitor writes;
    private final BatchExecutor.Work addSuspects;
    private volatile long caughtUpNanos = Long.MIN_VALUE;

    // Guarded by this.
    private List<Batch> batches = new ArrayList<>();
    private long bytes;

    UnconfirmedReads(WriteMonitor writes, BatchExecutor.Work addSuspects) {
        this.writes = writes;
        this.addSuspects = addSuspects;
    }

    /** Returns a check that runs the given one, and keeps its keys until they are confirmed. */
    BatchCheck recording(BatchCheck check) {
        return keys -> {
            long caughtUpBefore = caughtUpNanos;
            if (writes.lastChangeNanos() >= caughtUpBefore) { // a quiet source needs no polling
                caughtUpBefore = writes.caughtUpNanos();
                caughtUpNanos = caughtUpBefore;
            }
            List<byte[]> failing = check.failing(keys);
            if (failing.size() < keys.size() && add(new Batch(keys, caughtUpBefore))) {
                confirm();
            }
            return failing;
        };
    }

    /** Returns whether the memory is full. */
    private synchronized boolean add(Batch batch) {
        batches.add(batch);
        for (byte[] key : batch.keys) {
            bytes += key.length + KEY_OVERHEAD_BYTES;
        }
        return bytes >= MAX_BYTES;
    }

    private synchronized List<Batch> take() {
        List<Batch> taken = batches;
        batches = new ArrayList<>();
        bytes = 0;
        return taken;
    }

    /** Passes on those of the keys read so far that may have changed. */
    void confirm() throws InterruptedException {
        List<Batch> taken = take();
        writes.awaitReports();
        for (Batch batch : taken) {
            if (writes.lastChangeNanos() >= batch.caughtUpNanos) {
                addSuspects.process(batch.keys.stream()
                        .filter(key -> writes.lastChangeNanos(key) >= batch.caughtUpNanos)
                        .toList());
            }
        }
    }
}
