package dev.lockstep.sync.internal.copy.promotion;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.format.internal.key.MetadataKeys;
import dev.lockstep.sync.internal.transfer.server.ServerConnection;
import org.jspecify.annotations.Nullable;

/**
 * What a promotion asks of the running processes of a copy, through a key in the target. They answer with a {@link DrainStatus}. The key
 * expires, so the copy goes on if the promotion dies.
 */
public enum DrainRequest {
    /** Only answer. */
    INSPECT,
    /** Also stop receiving from the source, and apply the spool. */
    DRAIN;

    private static final String TTL_MILLIS = "5000";

    /** Null if there is no request. */
    public static @Nullable DrainRequest read(ServerConnection node, MetadataKeys keys)
            throws RetryLaterException, InterruptedException {
        String text = node.get(keys.drainRequestKey());
        if (text == null) {
            return null;
        }
        return text.equals(DRAIN.name()) ? DRAIN : INSPECT;
    }

    void write(ServerConnection node, MetadataKeys keys) throws RetryLaterException, InterruptedException {
        if (this == DRAIN) {
            node.call("SET", keys.drainRequestKey(), name(), "PX", TTL_MILLIS);
        } else { // a dry run must not end the drain of another process
            node.call("SET", keys.drainRequestKey(), name(), "PX", TTL_MILLIS, "NX");
        }
    }
}
