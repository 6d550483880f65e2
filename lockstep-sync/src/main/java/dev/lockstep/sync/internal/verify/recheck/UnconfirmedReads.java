package dev.lockstep.sync.internal.verify.recheck;

import dev.lockstep.sync.internal.verify.scan.BatchCheck;
import dev.lockstep.sync.internal.verify.scan.BatchExecutor;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Holds the keys that have matched in a scan until that match is confirmed. It counts only if the target had the key's last change before
 * the read; any other key may have matched by chance, and becomes a suspect. Confirming needs a wait for the source's change reports, so
 * many batches share one. Thread-safe.
 */
public final class UnconfirmedReads {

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

    public UnconfirmedReads(WriteMonitor writes, BatchExecutor.Work addSuspects) {
        this.writes = writes;
        this.addSuspects = addSuspects;
    }

    /** Returns a check that runs the given one, and keeps the keys that pass until they are confirmed. */
    public BatchCheck recording(BatchCheck check) {
        return keys -> {
            long caughtUpBefore = caughtUpNanos;
            if (writes.lastChangeNanos() >= caughtUpBefore) { // without a later change, the old time suffices
                caughtUpBefore = writes.caughtUpNanos();
                caughtUpNanos = caughtUpBefore;
            }
            List<byte[]> failing = check.failing(keys);
            boolean isFull = add(new Batch(without(keys, failing), caughtUpBefore));
            if (isFull) {
                confirm();
            }
            return failing;
        };
    }

    /** @param some a subsequence of the keys */
    private static List<byte[]> without(List<byte[]> keys, List<byte[]> some) {
        if (some.isEmpty()) {
            return keys;
        }
        List<byte[]> rest = new ArrayList<>(keys.size() - some.size());
        int skipped = 0;
        for (byte[] key : keys) {
            if (skipped < some.size() && Arrays.equals(key, some.get(skipped))) {
                skipped++;
            } else {
                rest.add(key);
            }
        }
        return rest;
    }

    /** Returns whether the memory is full. */
    private synchronized boolean add(Batch batch) {
        if (!batch.keys.isEmpty()) {
            batches.add(batch);
        }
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

    /** Ends the wait of all keys so far: those that may have changed become suspects, and the others are equal. */
    public void confirm() throws InterruptedException {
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
