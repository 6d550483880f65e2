package dev.lockstep.sync.internal.copy.keywise;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Records the keys written since {@code CLIENT TRACKING} reported a flush, to find out which databases the flush emptied. Thread-safe. */
final class FlushTracker {

    /* Tracking does not say which database was emptied, but it reports each key written afterwards. So a database survived if it has a key
     * that was not reported since the flush. */

    private static final int MAX_BYTES = 4 << 20;
    private static final int ENTRY_OVERHEAD_BYTES = 120;

    /** The names that were written since a flush. Beyond MAX_BYTES the set is incomplete, and proves nothing. */
    private static final class WrittenKeys {
        final Set<ByteBuffer> names = new HashSet<>();
        long bytes;

        void add(byte[] name) {
            if (bytes <= MAX_BYTES && names.add(ByteBuffer.wrap(name))) {
                bytes += ENTRY_OVERHEAD_BYTES + name.length;
            }
        }
    }

    /** For flushes that {@link #takeNewFlushes} has not picked up yet; null if there are none. */
    private @Nullable WrittenKeys pending;
    /** For the flushes being examined; null if there are none. */
    private @Nullable WrittenKeys current;

    synchronized void onFlush() {
        pending = pending == null ? new WrittenKeys() : pending;
    }

    synchronized void onKeyWritten(byte[] name) {
        if (pending != null) {
            pending.add(name);
        }
        if (current != null) {
            current.add(name);
        }
    }

    /** Moves on to the flushes that were reported since the last call. Returns whether there are any. */
    synchronized boolean takeNewFlushes() {
        current = pending;
        pending = null;
        return current != null;
    }

    /**
     * Whether a key has survived the flushes being examined. The caller must have seen the key at the source after {@link #takeNewFlushes},
     * and must then have waited for the feeds to deliver their notifications.
     */
    synchronized boolean predatesFlush(ByteBuffer name) {
        return current != null && current.bytes <= MAX_BYTES && !current.names.contains(name);
    }
}
