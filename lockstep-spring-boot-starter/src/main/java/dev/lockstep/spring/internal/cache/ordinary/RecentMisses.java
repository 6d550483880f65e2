package dev.lockstep.spring.internal.cache.ordinary;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A small, lossy set of the keys that a cache has just missed. It is used to guess whether a put stores a loaded value or an update, since
 * Spring does not say, and may put on another thread.
 *
 * <p>The guess matters only during a Redis outage. It affects how long the put waits, and whether an equal entry in Redis is kept on
 * recovery. Thread-safe.
 */
final class RecentMisses {

    private final AtomicReferenceArray<byte @Nullable []> byHash = new AtomicReferenceArray<>(256);

    void add(byte[] key) {
        byHash.set(indexOf(key), key);
    }

    /**
     * Returns whether the key was recently missed, and removes it.
     *
     * @param keep whether to leave it, since further callers may be loading the key
     */
    boolean consume(byte[] key, boolean keep) {
        int index = indexOf(key);
        byte[] missed = byHash.get(index);
        boolean found = Arrays.equals(missed, key);
        if (found && !keep) {
            byHash.compareAndSet(index, missed, null);
        }
        return found;
    }

    private int indexOf(byte[] key) {
        return Math.floorMod(Arrays.hashCode(key), byHash.length());
    }
}
