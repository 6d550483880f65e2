package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Passes on the failure of work that ran on another thread. */
final class Background {

    private Background() {}

    static <T> T join(Future<T> work) throws InterruptedException {
        try {
            return work.get();
        } catch (ExecutionException e) {
            throw failure(e.getCause());
        }
    }

    static RuntimeException failure(@Nullable Throwable cause) {
        return cause instanceof SyncException known
                ? new SyncException(String.valueOf(known.getMessage()), known)
                : new IllegalStateException("The comparison failed", cause);
    }
}
