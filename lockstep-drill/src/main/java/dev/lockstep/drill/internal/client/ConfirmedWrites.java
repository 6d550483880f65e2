package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** An index of the acknowledged writes to each register, to find what a read at a given time must see. */
final class ConfirmedWrites {
    private final ClientHistory history;
    private final LossWindows lossWindows;
    private final LateWrites lateWrites;
    private final Map<Integer, List<RecordedCall>> writesByKeyId = new HashMap<>();

    ConfirmedWrites(ClientHistory history) {
        this.history = history;
        this.lossWindows = new LossWindows(history);
        this.lateWrites = new LateWrites(history);
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.WRITE && call.ok()) {
                writesByKeyId
                        .computeIfAbsent(call.key(), _ -> new ArrayList<>())
                        .add(call);
            }
        }
        // One writer per key writes one value after the other, so this is also the order of values.
        writesByKeyId.values().forEach(writes -> writes.sort(Comparator.comparingLong(RecordedCall::returnedNanos)));
    }

    /**
     * Returns the newest write to the key that a read has missed, or null. Such a write was acknowledged before {@code cutoffNanos}, is
     * newer than {@code valueRead}, and cannot have been lost in a failover or overwritten by a delayed write by {@code readEndNanos}.
     */
    @Nullable
    RecordedCall findMissedWrite(int key, long valueRead, long cutoffNanos, long readEndNanos) {
        List<RecordedCall> writes = writesByKeyId.getOrDefault(key, List.of());
        // Binary search: low becomes the number of writes that were acknowledged before the cutoff.
        int low = 0;
        int high = writes.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (writes.get(middle).returnedNanos() < cutoffNanos) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        int slot = history.keys().get(key).slot();
        for (int i = low - 1; i >= 0 && writes.get(i).value() > valueRead; i--) {
            if (!lossWindows.mayBeLost(slot, writes.get(i).returnedNanos(), readEndNanos)
                    && !lateWrites.mayReplace(valueRead, writes.get(i))) {
                return writes.get(i);
            }
        }
        return null;
    }
}
