package dev.lockstep.sync.internal.sink;

import dev.lockstep.sync.internal.failure.RetryLaterException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** The wipe with which a new copy begins. It waits for the copier, so that a copy that is refused leaves the data. Thread-safe. */
public final class PendingWipe {

    /** May be run again after it has failed. */
    @FunctionalInterface
    public interface Wipe {
        void run(TargetNodes primaries) throws RetryLaterException, InterruptedException;
    }

    private final ReentrantLock lock = new ReentrantLock();
    private volatile @Nullable Wipe due;

    public void request(Wipe wipe) {
        due = wipe;
    }

    /** Must precede each shard's first record and first key. Returns when the target has been wiped, by whichever thread. */
    public void runIfDue(TargetNodes primaries) throws RetryLaterException, InterruptedException {
        lock.lockInterruptibly();
        try {
            Wipe wipe = due;
            if (wipe != null) {
                wipe.run(primaries);
                due = null;
            }
        } finally {
            lock.unlock();
        }
    }
}
