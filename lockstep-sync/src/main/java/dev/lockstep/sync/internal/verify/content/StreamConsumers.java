package dev.lockstep.sync.internal.verify.content;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * The consumers of a Redis stream and the delivery counts of its pending entries, by the hashes of their names. A comparison uses them to
 * tolerate differences that even a replica would show. Not thread-safe.
 */
final class StreamConsumers {

    /** With more consumers or entries than this, no difference is tolerated. */
    private static final int MAX_ENTRIES = 10_000;

    private final Set<Long> consumers = new HashSet<>();
    /** The delivery count by pending entry. The usual count, 1, is omitted. */
    private final Map<Long, Long> deliveries = new HashMap<>();

    void addConsumer(long name) {
        if (consumers.size() <= MAX_ENTRIES) {
            consumers.add(name);
        }
    }

    void setDeliveryCount(long entry, long count) {
        if (count != 1 && deliveries.size() <= MAX_ENTRIES) {
            deliveries.put(entry, count);
        }
    }

    boolean hasEachConsumerOf(StreamConsumers other) {
        return other.consumers.size() <= MAX_ENTRIES && consumers.containsAll(other.consumers);
    }

    /** Whether each entry was delivered here at least as often. Both must have the same pending entries. */
    boolean hasEachDeliveryOf(StreamConsumers other) {
        Set<Long> entries = new HashSet<>(deliveries.keySet());
        entries.addAll(other.deliveries.keySet());
        return entries.size() <= MAX_ENTRIES
                && entries.stream()
                        .allMatch(entry ->
                                deliveries.getOrDefault(entry, 1L) >= other.deliveries.getOrDefault(entry, 1L));
    }
}
