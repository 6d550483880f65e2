package dev.lockstep.client.internal.history;

import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Counts the unanswered writes of one session by calling thread and key hash bucket. A read must not overtake a write of its own thread.
 * Other threads are guaranteed to see only writes that have returned. Lock-free.
 */
public final class PendingWrites {

    /** By {@link #keyOf}. */
    private final ConcurrentNavigableMap<Long, Integer> counts = new ConcurrentSkipListMap<>();

    public final class Entry {

        private final Thread thread;
        private final KeyBuckets keys;
        private final AtomicBoolean removed = new AtomicBoolean();

        private Entry(Thread thread, KeyBuckets keys) {
            this.thread = thread;
            this.keys = keys;
        }

        /** May be called more than once. */
        public void remove() {
            if (removed.compareAndSet(false, true)) {
                adjustCounts(thread, keys, -1);
            }
        }
    }

    public Entry add(Thread thread, KeyBuckets keys) {
        adjustCounts(thread, keys, 1);
        return new Entry(thread, keys);
    }

    private void adjustCounts(Thread thread, KeyBuckets keys, int delta) {
        for (int index : keys.indexes) {
            counts.merge(keyOf(thread, index), delta, (count, added) -> count + added == 0 ? null : count + added);
        }
    }

    /** The buckets of a thread are adjacent. The index {@code KeyBuckets.COUNT} stands for all keys. */
    private static long keyOf(Thread thread, int index) {
        return thread.threadId() * (KeyBuckets.COUNT + 1) + index;
    }

    /** Whether the thread has an unanswered write that may change one of the keys. */
    public boolean hasWriteTo(Thread thread, KeyBuckets keys) {
        long allKeys = keyOf(thread, KeyBuckets.COUNT);
        Long first = counts.isEmpty() ? null : counts.ceilingKey(keyOf(thread, 0));
        if (first == null || first > allKeys) {
            return false;
        }
        for (int index : keys.indexes) {
            if (counts.containsKey(keyOf(thread, index))) {
                return true;
            }
        }
        return keys.isAll() || counts.containsKey(allKeys);
    }
}
