package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.key.DatabaseKey;
import dev.lockstep.sync.internal.failure.OperatorNeededException;
import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts how often a server gave no answer while a large key was copied. A server closes the connection if a request or a reply is beyond
 * its limits, and would do so for ever. So the copy gives up after a few attempts. Thread-safe.
 */
public final class StuckKeys {

    /** A little less than the lowest limit that a server can have. */
    public static final long LARGE_BYTES = 1_000_000;

    private static final int ATTEMPTS = 3;

    private final Map<DatabaseKey, Integer> failures = new ConcurrentHashMap<>();

    /**
     * Returns the failure that ends the session.
     *
     * @param key the largest key of the batch
     * @throws OperatorNeededException if the key has failed too often, which ends the copy
     */
    public RetryLaterException failed(DatabaseKey key, long bytes, RetryLaterException why) {
        if (bytes < LARGE_BYTES || !why.isUnanswered()) {
            return why;
        }
        String what = String.format(Locale.ROOT, "%s, about %,d MiB", key, Math.max(1, bytes >> 20));
        if (failures.merge(key, 1, Integer::sum) < ATTEMPTS) {
            return new RetryLaterException("the " + what + ", did not arrive: " + why.getMessage());
        }
        throw new OperatorNeededException(ATTEMPTS + " attempts to copy the " + what + ", have failed; the last one: "
                + why.getMessage()
                + ". If the server needs longer for this value, raise the timeout in its URI. If it closes the connection, raise"
                + " its client-output-buffer-limit (source), or its client-query-buffer-limit and proto-max-bulk-len"
                + " (target). Or leave the key out with --exclude");
    }

    public void arrived(DatabaseKey key) {
        if (!failures.isEmpty()) { // saves hashing the name of each key
            failures.remove(key);
        }
    }
}
