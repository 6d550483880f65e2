package dev.lockstep.sync.internal.verify.live;

import dev.lockstep.format.internal.key.DatabaseKey;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The set of keys that have changed and must be compared again, in bounded memory. Thread-safe. */
final class RecheckKeys {

    /** The database of a key that the target has reported: an invalidation message names none. */
    static final int ANY_DATABASE = -1;

    private static final int ENTRY_OVERHEAD_BYTES = 128;

    private final Predicate<byte[]> selected;
    private final long maxBytes;
    private Set<DatabaseKey> keys = new HashSet<>();
    private long bytes;
    private boolean overflowed;
    private @Nullable String lostReason;

    RecheckKeys(Predicate<byte[]> selected, long maxBytes) {
        this.selected = selected;
        this.maxBytes = maxBytes;
    }

    void add(int database, byte[] key) {
        if (selected.test(key)) {
            synchronized (this) {
                if (bytes > maxBytes) {
                    overflowed = true;
                } else if (keys.add(DatabaseKey.of(database, key))) {
                    bytes += key.length + ENTRY_OVERHEAD_BYTES;
                }
            }
        }
    }

    /** Removes and returns all keys. The caller reads them afterwards, so a change during the read adds a key again. */
    synchronized Set<DatabaseKey> take() {
        Set<DatabaseKey> taken = keys;
        keys = new HashSet<>();
        bytes = 0;
        return taken;
    }

    /** Whether a key was dropped for lack of memory. */
    synchronized boolean hasOverflowed() {
        return overflowed;
    }

    /** Notes that any key may have changed. */
    synchronized void markTrackingLost(String reason) {
        lostReason = lostReason == null ? reason : lostReason;
    }

    synchronized @Nullable String trackingLostReason() {
        return lostReason;
    }
}
