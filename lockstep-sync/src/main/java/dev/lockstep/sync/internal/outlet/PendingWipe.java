package dev.lockstep.sync.internal.outlet;

import dev.lockstep.sync.internal.trouble.RetryLaterException;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/** The wipe with which a new copy begins. It waits for the copier, so that a copy that is refused leaves the data. Thread-safe. */
public final class PendingWipe {

    private final ReentrantLock lock = new ReentrantLock();

    /** Null if no wipe is due. */
    private volatile @Nullable DeploymentIdentity source;

    /** @param of the source, whose record the wipe removes too */
    public void request(DeploymentIdentity of) {
        source = of;
    }

    /** Must precede each shard's first record and first key. Returns when the target has been wiped, by whichever thread. */
    public void runIfDue(TargetNodes primaries, CopyContext context) throws RetryLaterException, InterruptedException {
        lock.lockInterruptibly();
        try {
            DeploymentIdentity due = source;
            if (due != null) {
                new ExistingKeys(primaries, context).wipe();
                new TargetStore(primaries).write(context.selection(), due);
                source = null;
            }
        } finally {
            lock.unlock();
        }
    }
}
