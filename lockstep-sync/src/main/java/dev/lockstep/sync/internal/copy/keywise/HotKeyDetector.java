package dev.lockstep.sync.internal.copy.keywise;

import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.transfer.source.DumpCost;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Detects keys that are too large for their rate of change, and warns once about each. A key-by-key copy reads a changed key in full, and
 * then delays further large reads by a cooldown, so such keys make the target lag. Thread-safe.
 */
final class HotKeyDetector {

    /* All large keys of a primary share one cooldown, so a key may wait because of the others. A key is reported if its own cooldown is
     * at least a tenth of its wait. If no key is to blame alone, one is reported as an example of all. */

    private static final int MIN_DELAYED_READS = 3;
    private static final int MIN_DELAYED_READS_IF_SHARED = 10;
    private static final int MAX_WAIT_TO_OWN_COOLDOWN_RATIO = 10;
    private static final int MAX_REPORTED_KEYS = 20;
    private static final int MAX_TRACKED_KEYS = 10_000;

    private final Map<DatabaseKey, Integer> consecutiveDelayedReads = new HashMap<>();
    private final Set<DatabaseKey> reportedKeys = new HashSet<>();

    /**
     * Records that a changed large key was read again. Returns a warning if the key should now be reported; otherwise null.
     *
     * @param workNanos how long the read took the source
     * @param waitedNanos how long the change waited for a cooldown
     * @param lagNanos how long the target lacked the change
     */
    synchronized @Nullable String onLargeKeyRead(DatabaseKey key, long workNanos, long waitedNanos, long lagNanos) {
        if (waitedNanos < DumpCost.REPORTED_COOLDOWN_NANOS) {
            consecutiveDelayedReads.remove(key);
            return null;
        }
        if (consecutiveDelayedReads.size() >= MAX_TRACKED_KEYS) {
            consecutiveDelayedReads.clear();
        }
        int reads = consecutiveDelayedReads.merge(key, 1, Integer::sum);
        boolean isToBlame = DumpCost.cooldownNanos(workNanos) * MAX_WAIT_TO_OWN_COOLDOWN_RATIO >= waitedNanos;
        boolean servesAsExample = reads >= MIN_DELAYED_READS_IF_SHARED && reportedKeys.isEmpty();
        boolean isDue = isToBlame ? reads >= MIN_DELAYED_READS : servesAsExample;
        if (!isDue || reportedKeys.size() >= MAX_REPORTED_KEYS || !reportedKeys.add(key)) {
            return null;
        }
        return String.format(
                Locale.ROOT,
                "The %s is %s: each read blocks the source for %,.1f ms. Sync limits these reads to protect the"
                        + " source, so large keys on this primary lag by about %,.1f s. %s",
                key,
                isToBlame ? "large and changes often" : "one of many large keys that change often",
                workNanos / 1e6,
                lagNanos / 1e9,
                DumpCost.ADVICE);
    }
}
