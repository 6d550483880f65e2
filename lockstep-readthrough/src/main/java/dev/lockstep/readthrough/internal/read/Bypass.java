package dev.lockstep.readthrough.internal.read;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * Decides which keys bypass the cache for a while, because it only delays their readers: keys that change all the time, and keys that load
 * too slowly. Each process decides for itself. Writers delete such keys like all others.
 *
 * <p>A key that is missed {@link #MISSES} times within a second bypasses the cache if its reads, hits included, took longer on average
 * than a load. So the cache still shields an expensive query.
 */
final class Bypass {

    static final int MISSES = 20;
    static final long SHORTEST = TimeUnit.SECONDS.toNanos(2);
    private static final long LONGEST = TimeUnit.SECONDS.toNanos(8);
    private static final long WINDOW = TimeUnit.SECONDS.toNanos(1);
    /** Keys share these places by their hash, so that a million misses cost no memory. */
    private static final int PLACES = 1024;

    /** The reads of one key since a miss. */
    private static final class Watch {
        final String key;
        final long began;
        /** How long the key bypassed the cache before this watch began. */
        final long pause;

        long lastMiss;
        int misses;
        int reads;
        long readNanos;
        long quickestLoad = Long.MAX_VALUE;

        Watch(String key, long began, long pause) {
            this.key = key;
            this.began = began;
            this.pause = pause;
            lastMiss = began;
        }

        boolean isOver(long now) {
            return now - began > WINDOW;
        }

        /** Returns whether the cache costs more than it saves. Readers that wait for the same load are one miss. */
        synchronized boolean count(long from, long now, boolean missed, long loadNanos) {
            reads++;
            readNanos += now - from;
            if (missed) {
                quickestLoad = Math.min(quickestLoad, loadNanos);
                if (from - lastMiss >= 0) {
                    lastMiss = now;
                    misses++;
                }
            }
            return misses >= MISSES && readNanos / reads > quickestLoad;
        }

        synchronized boolean isBusy() {
            return misses > 1 || pause > 0;
        }
    }

    private final AtomicReferenceArray<@Nullable Watch> watches = new AtomicReferenceArray<>(PLACES);

    boolean isOpenFor(String key, long now) {
        Watch watch = watches.get(place(key));
        return watch != null && watch.pause > 0 && now - watch.began < 0 && watch.key.equals(key);
    }

    /**
     * Counts a read through the cache, and returns whether the key bypasses it from now on.
     *
     * @param loadNanos how long its load took; {@link Long#MAX_VALUE} if it had none
     */
    boolean read(String key, long from, long now, boolean missed, long loadNanos) {
        Watch watch = watches.get(place(key));
        if (watch == null || watch.isOver(now) || !watch.key.equals(key)) {
            if (!missed || (watch != null && !watch.isOver(now) && watch.isBusy())) {
                return false;
            }
            watch = new Watch(key, from, 0);
            watches.set(place(key), watch);
        }
        if (now - watch.began < 0 || !watch.count(from, now, missed, loadNanos)) {
            return false;
        }
        open(key, now, Math.min(Math.max(SHORTEST, 2 * watch.pause), LONGEST));
        return true;
    }

    void open(String key, long now, long nanos) {
        watches.set(place(key), new Watch(key, now + nanos, nanos));
    }

    private static int place(String key) {
        return Math.floorMod(key.hashCode(), PLACES);
    }
}
