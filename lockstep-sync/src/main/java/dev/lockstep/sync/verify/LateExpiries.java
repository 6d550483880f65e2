package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.DatabaseKey;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * During the comparison before a cut-over, has the running copy repair keys that differ only because they expire slightly later in the
 * target. One thread at a time may call it.
 */
final class LateExpiries {
    /* MIGRATE passes on the time that a key has left, so a resharding of the target leaves such keys, and the copy cannot see that. A key
     * whose TTL is renewed between the readings of the two sides looks the same, but only once. */

    private final Consumer<DatabaseKey> requestRepair;
    /** When each of them expired at the source, at its last reading. */
    private final Map<DatabaseKey, Expiry> sourceExpiryByKey = new HashMap<>();

    private int requestedCount;
    private boolean hasCheckedBefore;
    private int minRequestedCount = Integer.MAX_VALUE;
    private long lastProgressNanos;

    LateExpiries(Consumer<DatabaseKey> requestRepair) {
        this.requestRepair = requestRepair;
    }

    /** @param lateKeys those of the keys that were late, with the source's time */
    void onKeysRead(Set<DatabaseKey> keys, Map<DatabaseKey, Expiry> lateKeys) {
        requestedCount = 0;
        lateKeys.forEach((key, expiry) -> {
            Expiry before = sourceExpiryByKey.get(key);
            if (before != null && before.overlaps(expiry)) {
                requestRepair.accept(key);
                requestedCount++;
            }
        });
        sourceExpiryByKey.keySet().removeIf(keys::contains);
        sourceExpiryByKey.putAll(lateKeys);
    }

    /** For how many keys the last reading has requested a repair. */
    int requestedCount() {
        return requestedCount;
    }

    /**
     * Whether another reading may find fewer of them.
     *
     * @param nowNanos monotonic nanoseconds
     * @param progressTimeout how long the copy may take for the next key
     */
    boolean shouldWaitForRepairs(long nowNanos, Duration progressTimeout) {
        boolean mayNeedSecondReading = !hasCheckedBefore && !sourceExpiryByKey.isEmpty();
        hasCheckedBefore = true;
        if (requestedCount > 0 && requestedCount < minRequestedCount) {
            minRequestedCount = requestedCount;
            lastProgressNanos = nowNanos;
        }
        return requestedCount > 0 ? nowNanos - lastProgressNanos < progressTimeout.toNanos() : mayNeedSecondReading;
    }
}
