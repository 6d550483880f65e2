package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.DatabaseKey;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Has the copy mend the keys that differ only because they expire a little later in the target. One thread at a time may call it. */
final class LateExpiries {
    /* MIGRATE passes on the time that a key has left, so a resharding of the target leaves such keys, and the copy cannot see that. A key
     * whose TTL is renewed between the readings of the two sides looks the same, but only once. */

    private final Consumer<DatabaseKey> copyAgain;
    /** When each of them expired at the source, at its last reading. */
    private final Map<DatabaseKey, Expiry> late = new HashMap<>();

    private int asked;
    private boolean wasAskedToWait;
    private int fewest = Integer.MAX_VALUE;
    private long fewestAt;

    LateExpiries(Consumer<DatabaseKey> copyAgain) {
        this.copyAgain = copyAgain;
    }

    /** @param found those of the keys that were late, with the source's time */
    void read(Set<DatabaseKey> keys, Map<DatabaseKey, Expiry> found) {
        asked = 0;
        found.forEach((key, expiry) -> {
            Expiry before = late.get(key);
            if (before != null && before.agrees(expiry)) {
                copyAgain.accept(key);
                asked++;
            }
        });
        late.keySet().removeIf(keys::contains);
        late.putAll(found);
    }

    /** How many keys the last reading has asked the copy for. */
    int asked() {
        return asked;
    }

    /**
     * Whether another reading may find fewer of them.
     *
     * @param now monotonic nanoseconds
     * @param patience how long the copy may take for the next key
     */
    boolean areWorthWaitingFor(long now, Duration patience) {
        boolean mayNeedSecondReading = !wasAskedToWait && !late.isEmpty();
        wasAskedToWait = true;
        if (asked > 0 && asked < fewest) {
            fewest = asked;
            fewestAt = now;
        }
        return asked > 0 ? now - fewestAt < patience.toNanos() : mayNeedSecondReading;
    }
}
