package dev.lockstep.sync.internal.copy.lifecycle;

import dev.lockstep.format.internal.failure.OperatorNeededException;
import dev.lockstep.format.internal.failure.RetryLaterException;
import dev.lockstep.sync.SyncProgress;
import dev.lockstep.sync.internal.copy.copier.ForeignWrites;
import dev.lockstep.sync.internal.transfer.target.TargetAccess;
import dev.lockstep.sync.internal.transfer.target.TargetNodes;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records {@link ForeignWrites} if the target gains keys while the copy has nothing to write, which is how it looks once an application has
 * moved there. Only for the single writer of a whole target. Thread-safe.
 */
final class ForeignWriteMonitor implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(ForeignWriteMonitor.class);
    private static final long INTERVAL_MILLIS = 500;

    private final TargetAccess targetAccess;
    private final Function<TargetNodes, ForeignWrites> newForeignWrites;
    private final Supplier<List<SyncProgress.Lane>> progress;
    private final Thread thread =
            Thread.ofPlatform().daemon().name("lockstep-foreign-writes").unstarted(this::run);

    /** @param progress empty while the target may have other writers, as during a cut-over */
    ForeignWriteMonitor(
            TargetAccess targetAccess,
            Function<TargetNodes, ForeignWrites> newForeignWrites,
            Supplier<List<SyncProgress.Lane>> progress) {
        this.targetAccess = targetAccess;
        this.newForeignWrites = newForeignWrites;
        this.progress = progress;
    }

    void start() {
        thread.start();
    }

    private void run() {
        try {
            while (!watchWhileIdle()) {
                Thread.sleep(INTERVAL_MILLIS);
            }
        } catch (InterruptedException e) {
            // the monitor was closed
        }
    }

    /** Watches the target for as long as the copy is idle. Returns whether it has recorded foreign writes. */
    private boolean watchWhileIdle() throws InterruptedException {
        Long copiedCount = copiedCountIfIdle();
        if (copiedCount == null || !sleepAndCheckIdle(copiedCount)) {
            return false;
        }
        try {
            if (!gainsKeys(copiedCount)) {
                return false;
            }
            try (TargetNodes target = targetAccess.connect()) {
                newForeignWrites.apply(target).record();
            }
            LOG.warn("Another client is writing to the target. If the application has moved there, end the sync with"
                    + " lockstep cut-over");
            return true;
        } catch (RetryLaterException | OperatorNeededException e) {
            LOG.debug("Cannot check the target for other writers: {}", e.getMessage());
            return false;
        }
    }

    private boolean gainsKeys(long copiedCount) throws RetryLaterException, InterruptedException {
        try (TargetNodes target = targetAccess.connectWithoutLease()) {
            ForeignWrites writes = newForeignWrites.apply(target);
            ForeignWrites.Size first = writes.readSize();
            ForeignWrites.Size latest = first;
            // The copy's own writes reach the target before they are counted, so it must still be idle after a sample.
            // Sizes are not comparable if keys have moved between the target's shards.
            while (sleepAndCheckIdle(copiedCount) && latest.isComparableTo(first)) {
                if (latest.exceeds(first)) {
                    return true;
                }
                latest = writes.readSize();
            }
            return false;
        }
    }

    private boolean sleepAndCheckIdle(Long copiedCount) throws InterruptedException {
        Thread.sleep(INTERVAL_MILLIS);
        return copiedCount.equals(copiedCountIfIdle());
    }

    /** The keys and commands copied so far; null unless all shards are live and have nothing to apply. */
    private @Nullable Long copiedCountIfIdle() {
        List<SyncProgress.Lane> lanes = progress.get();
        boolean isIdle = !lanes.isEmpty()
                && lanes.stream()
                        .allMatch(lane -> lane.phase() == SyncProgress.Phase.LIVE
                                && lane.lagMillis() == 0
                                && lane.problem().isEmpty());
        return isIdle
                ? lanes.stream().mapToLong(lane -> lane.keys() + lane.units()).sum()
                : null;
    }

    @Override
    public void close() {
        thread.interrupt();
    }
}
