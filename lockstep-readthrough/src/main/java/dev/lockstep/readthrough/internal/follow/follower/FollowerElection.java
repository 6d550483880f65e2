package dev.lockstep.readthrough.internal.follow.follower;

import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.store.RedisEntries;
import dev.lockstep.readthrough.internal.follow.follower.FollowerScripts.Acquisition;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Elects the processes that follow the database's change log: each holds one of two expiring Redis keys. With two, a cache stays warm when
 * one process ends. The election only saves work; caches stay correct if more processes follow, or none. Confined to one thread.
 */
final class FollowerElection {

    private static final Logger log = LoggerFactory.getLogger(FollowerElection.class);

    private static final int MAX_FOLLOWERS = 2;
    private static final long KEY_TTL_MILLIS = 5_000;

    private final FollowerScripts scripts;
    private final RedisEntries entries;
    private final LongSupplier nanoClock;
    private final String holderId;
    private @Nullable String heldKey;
    private long renewedAtNanos;

    FollowerElection(FollowerScripts scripts, RedisEntries entries, TimeAndRandom timeAndRandom) {
        this.scripts = scripts;
        this.entries = entries;
        this.nanoClock = timeAndRandom.nanoClock();
        this.holderId = timeAndRandom.uniqueIds().get();
    }

    /**
     * Renews the held key, or acquires a free one. Returns whether this process is elected.
     *
     * @param group the same for all processes that follow the same caches by the same rules
     */
    boolean acquireOrRenew(String group) {
        String prefix = "lockstep:cache:followers:" + group + ":";
        long nowNanos = nanoClock.getAsLong();
        if (heldKey != null && heldKey.startsWith(prefix) && tryRenew(heldKey, nowNanos)) {
            return true;
        }
        resign();
        for (int index = 0; index < MAX_FOLLOWERS && heldKey == null; index++) {
            if (scripts.acquireOrRenew(prefix + index, holderId, KEY_TTL_MILLIS) == Acquisition.HELD) {
                heldKey = prefix + index;
                log.debug("Elected to read the database change log (lock key {})", heldKey);
                renewedAtNanos = nowNanos;
            }
        }
        return heldKey != null;
    }

    private boolean tryRenew(String key, long nowNanos) {
        return switch (scripts.acquireOrRenew(key, holderId, KEY_TTL_MILLIS)) {
            case HELD -> {
                renewedAtNanos = nowNanos;
                yield true;
            }
            case HELD_BY_OTHER -> false;
            // Assume that the key is held until its TTL ends.
            case NO_REPLY -> nowNanos - renewedAtNanos < TimeUnit.MILLISECONDS.toNanos(KEY_TTL_MILLIS);
        };
    }

    /** Does not wait for Redis. */
    CompletionStage<?> resign() {
        String key = heldKey;
        if (key == null) {
            return CompletableFuture.completedFuture(true);
        }
        heldKey = null;
        log.debug("Releasing the lock key {}, so that another process can read the database change log", key);
        return entries.compareAndDelete(key, holderId);
    }
}
