package dev.lockstep.client.internal.near;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The near caches of one client. Broadcasts each invalidation to all of them, and derives the heartbeat interval from their leases.
 * Thread-safe.
 */
public final class NearCacheRegistry {

    private static final long MAX_HEARTBEAT_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** One near cache. */
    public interface Listener {
        /** How long after the primary's last heartbeat the cache may serve values. */
        long leaseNanos();

        void onKeyInvalidated(ByteBuffer key);

        /** The values of a whole shard are no longer valid. */
        void onShardInvalidated();
    }

    private final List<Listener> listeners = new CopyOnWriteArrayList<>();
    private final AtomicLong reportSequence = new AtomicLong();
    private volatile long heartbeatNanos = MAX_HEARTBEAT_NANOS;

    public void add(Listener listener) {
        listeners.add(listener);
        updateHeartbeat();
    }

    public void remove(Listener listener) {
        listeners.remove(listener);
        updateHeartbeat();
    }

    private synchronized void updateHeartbeat() {
        long minNanos = MAX_HEARTBEAT_NANOS;
        for (Listener listener : listeners) {
            minNanos = Math.min(minNanos, listener.leaseNanos() / 2);
        }
        heartbeatNanos = minNanos;
    }

    public boolean isEmpty() {
        return listeners.isEmpty();
    }

    /** The interval at which primaries are polled. No lease expires while a primary replies within half of the lease. */
    long heartbeatNanos() {
        return heartbeatNanos;
    }

    /** Numbers the heartbeat replies of all primaries. */
    public AtomicLong reportSequence() {
        return reportSequence;
    }

    void onKeyInvalidated(ByteBuffer key) {
        listeners.forEach(listener -> listener.onKeyInvalidated(key.duplicate()));
    }

    /** Reports that all values read on one connection are invalid. */
    void onShardInvalidated() {
        listeners.forEach(Listener::onShardInvalidated);
    }
}
