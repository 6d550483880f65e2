package dev.lockstep.sync.internal.transfer.target;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.DatabaseKey;
import dev.lockstep.topology.Message;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Counts how often a server gave no answer while a large key was copied. A server closes the connection if a request or a reply is beyond
 * its limits, and would do so for ever. So the copy gives up after a few attempts. Thread-safe.
 */
public final class LargeKeyFailures {

    /** A little less than the lowest limit that a server can have. */
    public static final long LARGE_BYTES = 1_000_000;

    private static final int MAX_ATTEMPTS = 3;

    private final Map<DatabaseKey, Integer> failureCounts = new ConcurrentHashMap<>();

    /**
     * Counts a failed attempt, and returns the exception to throw for a retry.
     *
     * @param key the largest key of the batch
     * @throws OperatorNeededException if the key has failed too often, which ends the copy
     */
    public RetryLaterException recordFailure(DatabaseKey key, long bytes, RetryLaterException cause) {
        if (bytes < LARGE_BYTES || !cause.isUnanswered()) {
            return cause;
        }
        String keyDescription = String.format(Locale.ROOT, "%s of about %,d MiB", key, Math.max(1, bytes >> 20));
        if (failureCounts.merge(key, 1, Integer::sum) < MAX_ATTEMPTS) {
            return new RetryLaterException(
                    Message.of("sync.target.large-key-failed", keyDescription, Message.from(cause)));
        }
        throw new OperatorNeededException(
                "Cannot copy the " + keyDescription + " after " + MAX_ATTEMPTS + " attempts; last error: "
                        + cause.getMessage()
                        + ". If a server timed out, raise the timeout in its URI. If the source closed the connection,"
                        + " raise its client-output-buffer-limit. If the target closed it, raise its"
                        + " client-query-buffer-limit and proto-max-bulk-len. To skip the key, use --exclude");
    }

    public void recordSuccess(DatabaseKey key) {
        if (!failureCounts.isEmpty()) { // saves hashing the name of each key
            failureCounts.remove(key);
        }
    }
}
