package dev.lockstep.client.internal.runtime;

import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** A lock-free map that keeps only the entries that were put last. */
public final class RecentValues<V> {

    private record Entry<V>(long sequence, String key, V value) {}

    private final int maxSize;
    private final ConcurrentMap<String, Entry<V>> byKey = new ConcurrentSkipListMap<>();
    private final ConcurrentNavigableMap<Long, Entry<V>> bySequence = new ConcurrentSkipListMap<>();
    private final AtomicLong sequence = new AtomicLong();
    /** That of {@code bySequence}, whose own is an estimate. */
    private final AtomicInteger size = new AtomicInteger();

    public RecentValues(int maxSize) {
        this.maxSize = maxSize;
    }

    public void put(String key, V value) {
        Entry<V> entry = new Entry<>(sequence.incrementAndGet(), key, value);
        Entry<V> replaced = byKey.put(key, entry);
        bySequence.put(entry.sequence, entry);
        if (replaced != null && bySequence.remove(replaced.sequence) != null) {
            return;
        }
        Map.Entry<Long, Entry<V>> eldest = size.incrementAndGet() > maxSize ? bySequence.pollFirstEntry() : null;
        if (eldest != null) {
            size.decrementAndGet();
            byKey.remove(eldest.getValue().key, eldest.getValue());
        }
    }

    public @Nullable V get(String key) {
        Entry<V> entry = byKey.get(key);
        return entry == null ? null : entry.value;
    }

    /** The eldest first. */
    public List<V> values() {
        return bySequence.values().stream().map(Entry::value).toList();
    }
}
