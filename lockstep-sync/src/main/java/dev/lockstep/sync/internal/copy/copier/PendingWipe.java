package dev.lockstep.sync.internal.copy.copier;

import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Defers the flush of the target ({@code --existing wipe}) until the copy is about to write, so that a copy that fails its checks leaves
 * the data intact. Thread-safe.
 */
public final class PendingWipe {

    /** May be run again after it has failed. */
    @FunctionalInterface
    public interface Wipe {
        void run(TargetNodes primaries) throws RetryLaterException, InterruptedException;
    }

    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable Wipe pending;

    public void request(Wipe wipe) {
        pending = wipe;
    }

    /** Must precede each shard's first record and first key. Returns when the target has been wiped, by whichever thread. */
    public void runIfPending(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        lock.lockInterruptibly();
        try {
            Wipe wipe = pending;
            if (wipe != null) {
                wipe.run(primaries);
                pending = null;
            }
        } finally {
            lock.unlock();
        }
    }
}
