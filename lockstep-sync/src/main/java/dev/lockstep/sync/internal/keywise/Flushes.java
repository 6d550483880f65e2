package dev.lockstep.sync.internal.keywise;

import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The flushes of which tracking has told, and the names that were written since. Thread-safe. */
final class Flushes {

    /* Tracking does not tell which database was emptied. But it tells of each key that is written afterwards. So a database was
     * spared if it has a key of which no feed has told since the flush. */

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

    private @Nullable Written waiting;
    private @Nullable Written judged;

    synchronized void flushed() {
        waiting = waiting == null ? new Written() : waiting;
    }

    synchronized void written(byte[] name) {
        if (waiting != null) {
            waiting.add(name);
        }
        if (judged != null) {
            judged.add(name);
        }
    }

    /** Turns from the flushes of the last call to those since. Returns whether there are any. */
    synchronized boolean next() {
        judged = waiting;
        waiting = null;
        return judged != null;
    }

    /** Whether a key that the source had after {@link #next} is older than those flushes. The feeds must have passed a fence since. */
    synchronized boolean isOlder(ByteBuffer name) {
        return judged != null && judged.bytes <= MOST_BYTES && !judged.names.contains(name);
    }
}
