package dev.lockstep.readthrough.internal.cache.read;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which keys temporarily bypass the cache because it only slows their readers: keys that change constantly, and keys that load too
 * slowly. Each process decides for itself. Writers invalidate such keys as usual.
 *
 * <p>A key that is missed {@link #MISS_THRESHOLD} times within a second is bypassed if its reads, hits included, took longer on average
 * than a load. So the cache still shields an expensive query.
 */
final class BypassTracker {

    /** The load time of a read that ran no load. It never counts as the quickest. */
    static final long NO_LOAD = Long.MAX_VALUE;

    static final int MISS_THRESHOLD = 20;
    static final long MIN_BYPASS_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final long MAX_BYPASS_NANOS = TimeUnit.SECONDS.toNanos(8);
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(1);
    /** Keys are hashed into a fixed number of buckets, which bounds memory use. A bucket tracks one key at a time. */
    private static final int BUCKET_COUNT = 1024;

    /** A key is observed from its first miss, then perhaps bypassed, and then observed again. */
    private sealed interface KeyState {}

    private record Bypassed(String key, long endNanos, long lengthNanos) implements KeyState {
        boolean hasEnded(long nowNanos) {
            return nowNanos - endNanos >= 0;
        }
    }

    /** The read statistics of one key for one window. */
    private static final class Observed implements KeyState {
        final String key;
        final long startNanos;
        /** The length of the bypass that precedes this window; 0 if there is none. */
        final long lastBypassNanos;

        long lastMissNanos;
        int misses;
        int reads;
        long totalReadNanos;
        long minLoadNanos = NO_LOAD;

        Observed(String key, long startNanos, long lastBypassNanos) {
            this.key = key;
            this.startNanos = startNanos;
            this.lastBypassNanos = lastBypassNanos;
            lastMissNanos = startNanos;
        }

        boolean isExpired(long nowNanos) {
            return nowNanos - startNanos > WINDOW_NANOS;
        }

        /** Counts a read, and returns whether the cache costs more than it saves. Overlapping misses share a load, and count as one. */
        synchronized boolean recordRead(long readStartNanos, long nowNanos, boolean missed, long loadNanos) {
            reads++;
            totalReadNanos += nowNanos - readStartNanos;
            if (missed) {
                minLoadNanos = Math.min(minLoadNanos, loadNanos);
                if (readStartNanos - lastMissNanos >= 0) {
                    lastMissNanos = nowNanos;
                    misses++;
                }
            }
            return misses >= MISS_THRESHOLD && totalReadNanos / reads > minLoadNanos;
        }

        synchronized boolean isOftenMissed() {
            return misses > 1 || lastBypassNanos > 0;
        }
    }

    private final AtomicReferenceArray<@Nullable KeyState> states = new AtomicReferenceArray<>(BUCKET_COUNT);

    boolean isBypassed(String key, long nowNanos) {
        return states.get(bucketOf(key)) instanceof Bypassed bypassed
                && !bypassed.hasEnded(nowNanos)
                && bypassed.key().equals(key);
    }

    /**
     * Counts a read through the cache, and returns whether the key bypasses it from now on.
     *
     * @param loadNanos how long its load took, or {@link #NO_LOAD}
     */
    boolean recordRead(String key, long readStartNanos, long nowNanos, boolean missed, long loadNanos) {
        int bucket = bucketOf(key);
        KeyState state = states.get(bucket);
        if (state instanceof Bypassed bypassed) {
            if (!bypassed.hasEnded(nowNanos)) {
                return false;
            }
            state = new Observed(bypassed.key(), bypassed.endNanos(), bypassed.lengthNanos());
            states.compareAndSet(bucket, bypassed, state);
        }
        Observed window = state instanceof Observed observed && !observed.isExpired(nowNanos) ? observed : null;
        if (window == null || !window.key.equals(key)) {
            // Only a miss starts a window, and only if the bucket is not in use by another key that is often missed.
            if (!missed || (window != null && window.isOftenMissed())) {
                return false;
            }
            window = new Observed(key, readStartNanos, /* lastBypassNanos= */ 0);
            states.set(bucket, window);
        }
        if (!window.recordRead(readStartNanos, nowNanos, missed, loadNanos)) {
            return false;
        }
        // Consecutive bypasses double in length.
        startBypass(key, nowNanos, Math.clamp(2 * window.lastBypassNanos, MIN_BYPASS_NANOS, MAX_BYPASS_NANOS));
        return true;
    }

    void startBypass(String key, long nowNanos, long bypassNanos) {
        states.set(bucketOf(key), new Bypassed(key, nowNanos + bypassNanos, bypassNanos));
    }

    private static int bucketOf(String key) {
        return Math.floorMod(key.hashCode(), BUCKET_COUNT);
    }
}
