package dev.lockstep.sync.internal.trouble;

import org.jspecify.annotations.Nullable;

/**
 * Ends a copy until an operator has removed the cause. The message says what was seen, what was expected and what to do next. Users
 * see it as a {@code SyncException}.
 */
public sealed class OperatorNeededException extends RuntimeException
        permits SourceLostDataException, StreamStopsException {

    public OperatorNeededException(String message) {
        super(message);
    }

    public OperatorNeededException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
