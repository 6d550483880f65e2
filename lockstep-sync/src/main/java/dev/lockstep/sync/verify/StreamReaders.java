package dev.lockstep.sync.verify;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** The consumers of a stream and its repeated deliveries, by the hashes of their names. Not thread-safe. */
final class StreamReaders {

    /** Beyond so many of either, no difference is excused. */
    private static final int MOST = 10_000;

    private final Set<Long> consumers = new HashSet<>();
    /** Of the pending entries that were not delivered exactly once. */
    private final Map<Long, Long> deliveries = new HashMap<>();

    void consumer(long name) {
        if (consumers.size() <= MOST) {
            consumers.add(name);
        }
    }

    void delivered(long entry, long times) {
        if (times != 1 && deliveries.size() <= MOST) {
            deliveries.put(entry, times);
        }
    }

    boolean hasEachConsumerOf(StreamReaders other) {
        return other.consumers.size() <= MOST && consumers.containsAll(other.consumers);
    }

    /** Whether each entry was delivered here at least as often. Both must have the same pending entries. */
    boolean hasEachDeliveryOf(StreamReaders other) {
        Set<Long> entries = new HashSet<>(deliveries.keySet());
        entries.addAll(other.deliveries.keySet());
        return entries.size() <= MOST
                && entries.stream()
                        .allMatch(entry ->
                                deliveries.getOrDefault(entry, 1L) >= other.deliveries.getOrDefault(entry, 1L));
    }
}
