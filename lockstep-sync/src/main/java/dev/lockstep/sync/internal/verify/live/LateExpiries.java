package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.verify.content.Expiry;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Finds "late" keys, which differ only by a slightly later expiry in the target, and requests that they be copied again (repaired). Used by
 * the comparison before the application switches to the target. One thread at a time may call it.
 */
final class LateExpiries {
    /* MIGRATE sends a relative TTL, so a resharding of the target delays expiries without the copy noticing. A key whose TTL is renewed
     * between the reads of the two sides looks late too. So a repair is requested only if a key is late twice with the same source expiry. */

    private final Consumer<DatabaseKey> requestRepair;
    /** The source's expiry of each key that was late when it was last read. */
    private final Map<DatabaseKey, Expiry> sourceExpiryByKey = new HashMap<>();

    private int requestedCount;
    private boolean hasCheckedBefore;
    private int minRequestedCount = Integer.MAX_VALUE;
    private long lastProgressNanos;

    LateExpiries(Consumer<DatabaseKey> requestRepair) {
        this.requestRepair = requestRepair;
    }

    /**
     * @param keys all keys that were read
     * @param lateKeys the late keys among them, each with its expiry at the source
     */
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
     * Call it after each round; it records the progress. Returns true if the caller should wait and compare again: either the number of
     * requested repairs has fallen within the timeout, or this is the first call and late keys need their second read.
     */
    boolean decideWhetherToWait(long nowNanos, Duration progressTimeout) {
        boolean mayNeedSecondReading = !hasCheckedBefore && !sourceExpiryByKey.isEmpty();
        hasCheckedBefore = true;
        if (requestedCount > 0 && requestedCount < minRequestedCount) {
            minRequestedCount = requestedCount;
            lastProgressNanos = nowNanos;
        }
        return requestedCount > 0 ? nowNanos - lastProgressNanos < progressTimeout.toNanos() : mayNeedSecondReading;
    }
}
