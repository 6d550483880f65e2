package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.topology.internal.KeySlot;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntPredicate;

/** The keys that a cut-over asks the copy to read at the source again, under their names there. Thread-safe. */
public final class KeysToCopyAgain {

    private final Map<Integer, Set<DatabaseKey>> bySlot = new HashMap<>();

    public synchronized void add(DatabaseKey key) {
        bySlot.computeIfAbsent(KeySlot.of(key.bytes()), any -> new HashSet<>()).add(key);
    }

    /** Removes and returns up to so many keys of the caller's slots. */
    public synchronized List<DatabaseKey> take(IntPredicate slots, int most) {
        List<DatabaseKey> taken = new ArrayList<>();
        bySlot.entrySet().removeIf(slot -> {
            Iterator<DatabaseKey> keys = slot.getValue().iterator();
            while (taken.size() < most && keys.hasNext() && slots.test(slot.getKey())) {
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
