package dev.lockstep.drill.internal.client;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The acknowledged writes of every register in time order, to find what a read at a given time must see. */
final class ConfirmedWrites {
    private final ClientHistory history;
    private final LossWindows losses;
    private final LateWrites late;
    private final Map<Integer, List<RecordedCall>> byKey = new HashMap<>();

    ConfirmedWrites(ClientHistory history) {
        this.history = history;
        this.losses = new LossWindows(history);
        this.late = new LateWrites(history);
        for (RecordedCall call : history.calls()) {
            if (call.op() == Op.WRITE && call.ok()) {
                byKey.computeIfAbsent(call.key(), key -> new ArrayList<>()).add(call);
            }
        }
        // One writer per key writes one value after the other, so this is also the order of values.
        byKey.values().forEach(writes -> writes.sort(Comparator.comparingLong(RecordedCall::returned)));
    }

    /**
     * The newest write of the key that a read has missed: it was confirmed before {@code limit}, is newer than the value {@code read},
     * and cannot have been lost or overwritten for a read that ends at {@code readEnds}. Null if there is none.
     */
    @Nullable
    RecordedCall missed(int key, long read, long limit, long readEnds) {
        List<RecordedCall> writes = byKey.getOrDefault(key, List.of());
        int low = 0;
        int high = writes.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (writes.get(middle).returned() < limit) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        int slot = history.keys().get(key).slot();
        for (int i = low - 1; i >= 0 && writes.get(i).value() > read; i--) {
            if (!losses.mayBeLost(slot, writes.get(i).returned(), readEnds) && !late.mayReplace(read, writes.get(i))) {
                return writes.get(i);
            }
        }
        return null;
    }
}
