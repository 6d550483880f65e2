package dev.lockstep.client.internal.history;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts the unanswered writes of one session by calling thread and key hash bucket. A read must not overtake a write of its own thread.
 * Other threads are guaranteed to see only writes that have returned. Thread-safe.
 */
public final class PendingWrites {

    /** Thread to bucket index to count. The index {@code KeyBuckets.COUNT} stands for all keys. */
    private final Map<Thread, Map<Integer, Integer>> byThread = new ConcurrentHashMap<>();

    public void add(Thread thread, KeyBuckets keys) {
        adjustCounts(thread, keys, 1);
    }

    public void remove(Thread thread, KeyBuckets keys) {
        adjustCounts(thread, keys, -1);
    }

    private void adjustCounts(Thread thread, KeyBuckets keys, int delta) {
        byThread.compute(thread, (key, before) -> {
            Map<Integer, Integer> counts = before == null ? new ConcurrentHashMap<>(2) : before;
            for (int index : keys.indexes) {
                counts.merge(index, delta, (count, added) -> count + added == 0 ? null : count + added);
            }
            return counts.isEmpty() ? null : counts;
        });
    }

    /** Whether the thread has an unanswered write that may change one of the keys. */
    public boolean hasWriteTo(Thread thread, KeyBuckets keys) {
        Map<Integer, Integer> counts = byThread.get(thread);
        if (counts == null) {
            return false;
        }
        for (int index : keys.indexes) {
            if (counts.containsKey(index)) {
                return true;
            }
        }
        return keys.isAll() || counts.containsKey(KeyBuckets.COUNT);
    }
}
