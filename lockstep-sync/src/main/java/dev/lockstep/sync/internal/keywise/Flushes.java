package dev.lockstep.sync.internal.keywise;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The flushes that tracking has reported, and the keys that were written since. Thread-safe. */
final class Flushes {

    /* Tracking does not say which database was emptied. But it reports each key that is written afterwards. So a database was spared
     * if it has a key that no feed has reported since the flush. */

    private static final int MOST_BYTES = 4 << 20;
    private static final int OVERHEAD = 120;

    /** The names that were written since a flush. */
    private static final class Written {
        final Set<ByteBuffer> names = new HashSet<>();
        long bytes;

        void add(byte[] name) {
            if (bytes <= MOST_BYTES && names.add(ByteBuffer.wrap(name))) {
                bytes += OVERHEAD + name.length;
            }
        }
    }

    private @Nullable Written pending;
    private @Nullable Written current;

    synchronized void flushed() {
        pending = pending == null ? new Written() : pending;
    }

    synchronized void written(byte[] name) {
        if (pending != null) {
            pending.add(name);
        }
        if (current != null) {
            current.add(name);
        }
    }

    /** Moves on to the flushes that were reported since the last call. Returns whether there are any. */
    synchronized boolean advance() {
        current = pending;
        pending = null;
        return current != null;
    }

    /** Whether a key that the source had after {@link #advance} is older than those flushes. The feeds must have passed a fence since. */
    synchronized boolean isOlder(ByteBuffer name) {
        return current != null && current.bytes <= MOST_BYTES && !current.names.contains(name);
    }
}
