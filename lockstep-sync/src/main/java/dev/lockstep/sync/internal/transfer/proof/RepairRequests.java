package dev.lockstep.sync.internal.transfer.proof;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntPredicate;

/** The keys, by their source names, that the final comparison before a cut-over wants copied from the source again. Thread-safe. */
public final class RepairRequests {

    private final Map<Integer, Set<DatabaseKey>> bySlot = new HashMap<>();

    public synchronized void add(DatabaseKey key) {
        bySlot.computeIfAbsent(KeySlot.of(key.bytes()), any -> new HashSet<>()).add(key);
    }

    /** Removes and returns up to {@code maxKeys} keys of the given slots. */
    public synchronized List<DatabaseKey> take(IntPredicate slots, int maxKeys) {
        List<DatabaseKey> taken = new ArrayList<>();
        bySlot.entrySet().removeIf(slot -> {
            Iterator<DatabaseKey> keys = slot.getValue().iterator();
            while (taken.size() < maxKeys && keys.hasNext() && slots.test(slot.getKey())) {
                taken.add(keys.next());
                keys.remove();
            }
            return slot.getValue().isEmpty();
        });
        return taken;
    }

    public synchronized void clear() {
        bySlot.clear();
    }
}
