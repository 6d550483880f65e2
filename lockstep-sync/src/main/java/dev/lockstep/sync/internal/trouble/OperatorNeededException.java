package dev.lockstep.sync.internal.trouble;

import org.jspecify.annotations.Nullable;

/**
 * Ends a copy until an operator has removed the cause. The message says what was seen, what was expected and what to do next. Users
 * see it as a {@code SyncException}.
 */
public sealed class OperatorNeededException extends RuntimeException
        permits ErrorReplyException, SourceLostDataException, StreamStopsException {

    private final String reason;

    public OperatorNeededException(String message) {
        this(message, null);
    }

    public OperatorNeededException(String message, @Nullable Throwable cause) {
        this(message, message, cause);
    }

    /** @param reason see {@link #reason} */
    public OperatorNeededException(String message, String reason, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    /** What also holds for a file: the message without the place in a source's stream, and without advice for a running source. */
    public String reason() {
        return reason;
    }
}
