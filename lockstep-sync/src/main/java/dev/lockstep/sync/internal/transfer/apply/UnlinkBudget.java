package dev.lockstep.sync.internal.transfer.apply;

/**
 * Decides whether to UNLINK a key before it is overwritten, if the size of its old value is unknown. Not thread-safe.
 *
 * <p>An overwrite frees the old value while all clients wait, whereas UNLINK frees it in the background. But wrapping a small write in
 * MULTI, UNLINK and EXEC adds half to its cost, and a small new value seldom replaces a large old one. So every large new value gets an
 * UNLINK, but only the first few thousand small ones do.
 */
final class UnlinkBudget {

    private static final int SMALL_BYTES = 4 << 10;
    private static final int MAX_SMALL_VALUES = 5_000;

    private long smallNewValues;

    boolean tryAcquire(long newValueBytes) {
        return newValueBytes >= SMALL_BYTES || ++smallNewValues <= MAX_SMALL_VALUES;
    }
}
