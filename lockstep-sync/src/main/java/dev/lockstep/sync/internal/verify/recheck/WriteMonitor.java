package dev.lockstep.sync.internal.verify.recheck;

/**
 * Tells whether a match between the two sides proves a key equal. It does if the target already had the key's last change when it was read,
 * and no other change came until both sides were read. Thread-safe.
 *
 * <p>So call {@link #caughtUpNanos} before a read, and {@link #awaitReports} between the read and {@link #lastChangeNanos}.
 */
public interface WriteMonitor extends AutoCloseable {

    /** For a cut-over, which has stopped the writes and waited for the target, or compares each changed key again. Every match counts. */
    WriteMonitor NONE = new WriteMonitor() {};

    /** Returns when the target has the writes from before this call; false if that took too long. */
    default boolean start() throws InterruptedException {
        return true;
    }

    /** A time before which the target has every write of the source. */
    default long caughtUpNanos() throws InterruptedException {
        return Long.MAX_VALUE;
    }

    /** Returns when every change before this call is known. */
    default void awaitReports() throws InterruptedException {}

    /** Whether changes are known key by key. If not, a change of any key counts as a change of all. */
    default boolean isTracking() {
        return true;
    }

    /** The latest time at which some key of the source may have changed. */
    default long lastChangeNanos() {
        return Long.MIN_VALUE;
    }

    /** The latest time at which this key may have changed. Unless it is watched, a change of another key may count too. */
    default long lastChangeNanos(byte[] key) {
        return Long.MIN_VALUE;
    }

    default void watch(byte[] key) {}

    default void unwatch(byte[] key) {}

    @Override
    default void close() {}
}
