package dev.lockstep.client;

import dev.lockstep.client.internal.history.SessionFloors;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The entries of one near (in-process) cache: values, and placeholders for values being read. An entry is valid only while its primary
 * answers the client's heartbeats within the lease time. Thread-safe.
 */
final class NearCacheStore<V> {
    /* A read puts a placeholder into the map first, and stores its value only if the placeholder is still there. An invalidation
     * removes the value or the placeholder. So it also discards a value in flight, which the server may have read before the
     * change. */

    private final ConcurrentMap<Object, Tracked<V>> entries;
    private final AtomicLong heartbeatSequence;
    final LongAdder invalidations = new LongAdder();
    final LongAdder leaseExpirations = new LongAdder();

    /** @param heartbeatSequence numbers the heartbeat replies of all primaries, on all connections */
    NearCacheStore(ConcurrentMap<Object, Tracked<V>> entries, AtomicLong heartbeatSequence) {
        this.entries = entries;
        this.heartbeatSequence = heartbeatSequence;
    }

    /**
     * Returns the key's entry if it is valid now; null otherwise.
     *
     * @param session the replication positions that the caller's session has seen, which the entry must not predate; null for no session
     */
    @Nullable
    Tracked<V> getIfValid(Object key, long nowNanos, @Nullable SessionFloors session) {
        // A heartbeat reply proves that all earlier invalidations were applied. One that arrives after the lookup
        // proves nothing about this entry, which may have been removed in between.
        long lastHeartbeatBeforeLookup = heartbeatSequence.get();
        Tracked<V> entry = entries.get(key);
        if (entry == null) {
            return null;
        }
        if (entry.isValid(nowNanos, lastHeartbeatBeforeLookup, session)) {
            return entry;
        }
        if (entry.isLeaseExpired(nowNanos)) {
            leaseExpirations.increment();
        }
        return null;
    }

    /** Puts a placeholder for a value that the cache is about to read. */
    Tracked<V> putPlaceholder(Object key) {
        Tracked<V> placeholder = Tracked.placeholder();
        entries.put(key, placeholder);
        return placeholder;
    }

    /** Replaces the placeholder with the loaded entry, or removes it if {@code value} is null (not cacheable). */
    void completeLoad(Object key, Tracked<V> placeholder, @Nullable Tracked<V> value) {
        if (value == null) {
            entries.remove(key, placeholder);
        } else {
            entries.replace(key, placeholder, value);
        }
    }

    /** Removes a key that has changed, or may have, and counts the invalidation. */
    void invalidate(Object key) {
        if (entries.remove(key) != null) {
            invalidations.increment();
        }
    }

    void remove(Object key) {
        entries.remove(key);
    }

    void removeIf(Predicate<Object> keyFilter) {
        entries.keySet().removeIf(keyFilter);
    }
}
