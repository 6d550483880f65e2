package dev.lockstep.sync.internal.keywise;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.source.DumpCost;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Decides which keys are too large for how often they change, and names each once. Pure; thread-safe. */
final class HotKeys {

    /* All large keys of a primary wait for each other. So a key is named only if it causes a good part of the wait itself. If many
     * keys cause it together, one is named for all. */

    private static final int READS_IN_A_ROW = 3;
    private static final int READS_IN_A_ROW_OF_A_CROWD = 10;
    private static final int LEAST_PART_OF_THE_WAIT = 10;
    private static final int MOST_NAMED = 20;
    private static final int MOST_WATCHED = 10_000;

    private final Map<DatabaseKey, Integer> delayedReads = new HashMap<>();
    private final Set<DatabaseKey> named = new HashSet<>();

    /**
     * Notes that a large key has changed and was read again. Returns a warning if it is time to name the key.
     *
     * @param workNanos how long the source took for it
     * @param restedNanos for how long the change had to wait for the end of a rest
     * @param lagNanos for how long the target lacked the change
     */
    synchronized @Nullable String read(DatabaseKey key, long workNanos, long restedNanos, long lagNanos) {
        if (restedNanos < DumpCost.NOTABLE_REST_NANOS) {
            delayedReads.remove(key);
            return null;
        }
        if (delayedReads.size() >= MOST_WATCHED) {
            delayedReads.clear();
        }
        int reads = delayedReads.merge(key, 1, Integer::sum);
        boolean isCause = DumpCost.restNanos(workNanos) * LEAST_PART_OF_THE_WAIT >= restedNanos;
        boolean isDue = isCause ? reads >= READS_IN_A_ROW : reads >= READS_IN_A_ROW_OF_A_CROWD && named.isEmpty();
        if (!isDue || named.size() >= MOST_NAMED || !named.add(key)) {
            return null;
        }
        return String.format(
                Locale.ROOT,
                "The %s is %s: each read of it holds the source up for %,.1f ms. Sync gives such reads at"
                        + " most 5%% of the source's time, so the target lags by about %,.1f s for this key, and for other large"
                        + " keys of its primary. %s",
                key,
                isCause
                        ? "too large for how often it changes"
                        : "one of many keys that are too large for how often they change",
                workNanos / 1e6,
                lagNanos / 1e9,
                DumpCost.ADVICE);
    }
}
