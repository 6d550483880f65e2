package dev.lockstep.sync.internal.failure;

import dev.lockstep.sync.SyncException;
import dev.lockstep.topology.Message;
import org.jspecify.annotations.Nullable;

/**
 * Ends a copy until an operator has removed the cause. The message says what was seen, what was expected and what to do next. Users
 * see it as a {@code SyncException}.
 */
public sealed class OperatorNeededException extends RuntimeException implements Message.Carrier
        permits ErrorReplyException, SourceLostDataException, StreamStopsException {

    private final String reason;

    private final Message message;

    public OperatorNeededException(String message) {
        this(message, null);
    }

    public OperatorNeededException(String message, @Nullable Throwable cause) {
        this(message, message, cause);
    }

    /** @param reason see {@link #reason} */
    public OperatorNeededException(String message, String reason, @Nullable Throwable cause) {
        this(Message.verbatim(message), reason, cause);
    }

    public OperatorNeededException(Message message) {
        this(message, null);
    }

    public OperatorNeededException(Message message, @Nullable Throwable cause) {
        this(message, message.toString(), cause);
    }

    private OperatorNeededException(Message message, String reason, @Nullable Throwable cause) {
        super(message.toString(), cause);
        this.message = message;
        this.reason = reason;
    }

    /**
     * The problem alone, without a replication offset or advice about a running source. Used instead of the message when files are loaded.
     */
    public String reason() {
        return reason;
    }

    /** This failure as the API throws it. */
    public SyncException toApiException() {
        // SyncException sets its sourceLostData flag from the type of the cause.
        SyncException exception =
                SyncException.of(message, this instanceof SourceLostDataException ? this : getCause());
        exception.setStackTrace(getStackTrace());
        return exception;
    }

    /** Any failure as the API throws it. */
    public static RuntimeException toApiException(RuntimeException failure) {
        return failure instanceof OperatorNeededException internal ? internal.toApiException() : failure;
    }

    @Override
    public Message localizableMessage() {
        return message;
    }
}
