package dev.lockstep.sync.internal.verify.side;

import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.internal.OutOfMemory;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Waits for work on another thread, and rethrows its failure. */
public final class BackgroundTasks {

    private static final long TICK_MILLIS = 250;

    private BackgroundTasks() {}

    public static <T> T join(Future<T> work) throws InterruptedException {
        try {
            return work.get();
        } catch (ExecutionException e) {
            throw wrapFailure(e.getCause());
        }
    }

    /** Work without a result. */
    public interface Task {
        void run() throws InterruptedException;
    }

    /** @param onTick runs on the waiting thread: at the beginning, and several times a second */
    public static <T> T join(Future<T> work, Task onTick) throws InterruptedException {
        while (true) {
            onTick.run();
            try {
                return work.get(TICK_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException stillRunning) {
                // not done yet
            } catch (ExecutionException e) {
                throw wrapFailure(e.getCause());
            }
        }
    }

    public static RuntimeException wrapFailure(@Nullable Throwable cause) {
        OutOfMemoryError outOfMemory = OutOfMemory.find(cause);
        if (outOfMemory != null) {
            return SyncException.of(OutOfMemory.describe(outOfMemory), outOfMemory);
        }
        return cause instanceof SyncException known
                ? new SyncException(String.valueOf(known.getMessage()), known)
                : new IllegalStateException("The comparison failed", cause);
    }
}
