package dev.lockstep.client.internal.history;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * The keys for which a shard has recently replied with ASK, by slot and hash bucket. Thread-safe.
 *
 * <p>A replica of that shard cannot be trusted with them. If the slot migrates back atomically, the replica gets a lagging copy of the keys,
 * and serves it until it learns that the slot had left.
 */
public final class MigratedKeys {

    /** Long enough for the topology to show the slot's new owner. */
    static final long RETENTION_NANOS = TimeUnit.SECONDS.toNanos(10);

    private record Entry(int slot, int bucket) {}

    private final Map<Entry, Long> redirectedAtNanos = new ConcurrentHashMap<>();

    public void add(int slot, KeyBuckets keys, long nowNanos) {
        for (int bucket : keys.indexes) {
            redirectedAtNanos.put(new Entry(slot, bucket), nowNanos);
        }
    }

    public boolean containsAny(int slot, KeyBuckets keys) {
        if (redirectedAtNanos.isEmpty()) {
            return false;
        }
        for (int bucket : keys.indexes) {
            if (redirectedAtNanos.containsKey(new Entry(slot, bucket))) {
                return true;
            }
        }
        return redirectedAtNanos.containsKey(new Entry(slot, KeyBuckets.COUNT));
    }

    public void evictExpired(long nowNanos) {
        redirectedAtNanos.values().removeIf(atNanos -> nowNanos - atNanos > RETENTION_NANOS);
    }
}
