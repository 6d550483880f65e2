package dev.lockstep.sync.verify;

import dev.lockstep.sync.SyncException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Passes on the failure of work that ran on another thread. */
final class Background {

    private static final long TICK_MILLIS = 250;

    private Background() {}

    static <T> T join(Future<T> work) throws InterruptedException {
        try {
            return work.get();
        } catch (ExecutionException e) {
            throw failure(e.getCause());
        }
    }

    /** What the waiting thread does at the beginning, and several times a second. */
    interface Meanwhile {
        void run() throws InterruptedException;
    }

    static <T> T join(Future<T> work, Meanwhile meanwhile) throws InterruptedException {
        while (true) {
            meanwhile.run();
            try {
                return work.get(TICK_MILLIS, TimeUnit.MILLISECONDS);
            } catch (TimeoutException goesOn) {
                // not done yet
            } catch (ExecutionException e) {
                throw failure(e.getCause());
            }
        }
    }

    static RuntimeException failure(@Nullable Throwable cause) {
        return cause instanceof SyncException known
                ? new SyncException(String.valueOf(known.getMessage()), known)
                : new IllegalStateException("The comparison failed", cause);
    }
}
