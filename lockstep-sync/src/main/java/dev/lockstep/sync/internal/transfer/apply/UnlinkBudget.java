package dev.lockstep.sync.internal.transfer.apply;

/**
 * Decides whether to unlink an old value of unknown size before it is overwritten. For a small value, that transaction adds half to the
 * target's work, and a small value seldom replaces a large one. So only a limited number of them get it. Not thread-safe.
 */
final class UnlinkBudget {

    private static final int SMALL_BYTES = 4 << 10;
    private static final int MAX_SMALL_VALUES = 5_000;

    private long smallValues;

    boolean tryAcquire(long newValueBytes) {
        return newValueBytes >= SMALL_BYTES || ++smallValues <= MAX_SMALL_VALUES;
    }
}
