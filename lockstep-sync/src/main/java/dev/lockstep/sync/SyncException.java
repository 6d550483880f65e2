package dev.lockstep.sync;

import dev.lockstep.sync.internal.trouble.OperatorNeededException;
import org.jspecify.annotations.Nullable;

/** A copy or a comparison cannot continue. The message says what was seen, what was expected and what to do next. */
public final class SyncException extends RuntimeException {

    public SyncException(String message) {
        super(message);
    }

    public SyncException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** The failure as users see it; null if there is none. */
    static @Nullable RuntimeException seen(@Nullable RuntimeException failure) {
        return failure instanceof OperatorNeededException obstacle ? of(obstacle) : failure;
    }

    static SyncException of(OperatorNeededException obstacle) {
        SyncException seen = new SyncException(String.valueOf(obstacle.getMessage()), obstacle.getCause());
        seen.setStackTrace(obstacle.getStackTrace());
        return seen;
    }
}
