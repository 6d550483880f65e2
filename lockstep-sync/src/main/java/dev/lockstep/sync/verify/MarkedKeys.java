package dev.lockstep.sync.verify;

import dev.lockstep.sync.internal.key.DatabaseKey;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The keys that must be compared again, each once, in bounded memory. Thread-safe. */
final class MarkedKeys {

    /** The database of a key that the target has reported: an invalidation message names none. */
    static final int ANY_DATABASE = -1;

    /** The memory that a mark takes in addition to the name of its key. */
    private static final int BYTES_OF_A_MARK = 128;

    private final Predicate<byte[]> selected;
    private final long mostBytes;
    private Set<DatabaseKey> keys = new HashSet<>();
    private long bytes;
    private boolean overflowed;
    private @Nullable String lost;

    MarkedKeys(Predicate<byte[]> selected, long mostBytes) {
        this.selected = selected;
        this.mostBytes = mostBytes;
    }

    void add(int database, byte[] key) {
        if (selected.test(key)) {
            synchronized (this) {
                if (bytes > mostBytes) {
                    overflowed = true;
                } else if (keys.add(DatabaseKey.of(database, key))) {
                    bytes += key.length + BYTES_OF_A_MARK;
                }
            }
        }
    }

    /** Removes all marks. The caller reads the keys afterwards, so a change during the reading sets a new mark. */
    synchronized Set<DatabaseKey> take() {
        Set<DatabaseKey> taken = keys;
        keys = new HashSet<>();
        bytes = 0;
        return taken;
    }

    /** Whether a mark was dropped for lack of memory. */
    synchronized boolean hasOverflowed() {
        return overflowed;
    }

    /** Notes that any key may have changed. */
    synchronized void loseTrack(String why) {
        lost = lost == null ? why : lost;
    }

    synchronized @Nullable String lostTrack() {
        return lost;
    }
}
