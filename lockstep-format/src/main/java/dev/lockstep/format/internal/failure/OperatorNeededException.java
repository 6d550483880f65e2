package dev.lockstep.format.internal.failure;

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

    @Override
    public Message localizableMessage() {
        return message;
    }
}
