package dev.lockstep.format.internal.failure;

import dev.lockstep.topology.Message;
import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import dev.lockstep.topology.internal.OutOfMemory;
import java.util.concurrent.ExecutionException;

/** A transient failure, such as a failover: the work in progress ends, and resumes from the progress recorded in the target. */
public final class RetryLaterException extends Exception implements Message.Carrier {

    private enum Kind {
        /** A pipeline timed out or lost its connection, so the server gave no reason. */
        UNANSWERED,
        /** A future failed without an error reply: its connection ended, or was never made. A command's timeout is not this. */
        CONNECTION_LOST,
        SLOTS_MOVING,
        OTHER
    }

    private final Message message;
    private final Kind kind;
    private final ErrorCode code;

    public RetryLaterException(String message) {
        this(Message.verbatim(message));
    }

    public RetryLaterException(Message message) {
        this(message, ErrorCode.OTHER);
    }

    /** @param code of the server's error reply */
    public RetryLaterException(String message, ErrorCode code) {
        this(Message.verbatim(message), code);
    }

    public RetryLaterException(Message message, ErrorCode code) {
        this(message, code.isRedirect() || code == ErrorCode.TRYAGAIN ? Kind.SLOTS_MOVING : Kind.OTHER, code);
    }

    private RetryLaterException(Message message, Kind kind, ErrorCode code) {
        super(message.toString());
        this.message = message;
        this.kind = kind;
        this.code = code;
    }

    public static RetryLaterException unanswered(Message message) {
        return new RetryLaterException(message, Kind.UNANSWERED, ErrorCode.OTHER);
    }

    public static RetryLaterException slotsMoving(Message message) {
        return new RetryLaterException(message, Kind.SLOTS_MOVING, ErrorCode.OTHER);
    }

    public boolean isUnanswered() {
        return kind == Kind.UNANSWERED;
    }

    public boolean isConnectionLost() {
        return kind == Kind.CONNECTION_LOST;
    }

    public boolean areSlotsMoving() {
        return kind == Kind.SLOTS_MOVING;
    }

    /** {@link ErrorCode#OTHER} unless an error reply of a server caused it. */
    public ErrorCode code() {
        return code;
    }

    /**
     * Reports the failure of a future.
     *
     * @throws OperatorNeededException if this process ran out of memory, since the same reply would not fit at the next attempt either
     */
    public static RetryLaterException of(ExecutionException failure) {
        OutOfMemoryError outOfMemory = OutOfMemory.find(failure);
        if (outOfMemory != null) {
            throw new OperatorNeededException(OutOfMemory.describe(outOfMemory), outOfMemory);
        }
        Throwable cause = failure.getCause();
        Message message = causesMessage(cause == null ? failure : cause);
        return cause instanceof ErrorReplyException reply
                ? new RetryLaterException(message, ErrorCode.of(reply.error()))
                : new RetryLaterException(message, Kind.CONNECTION_LOST, ErrorCode.OTHER);
    }

    /** Joins the messages of an exception and its causes. */
    public static Message causesMessage(Throwable e) {
        Message text = Message.EMPTY;
        for (Throwable cause : Causes.of(e)) {
            Message part = Message.from(cause);
            if (!text.toString().contains(part.toString())) {
                text = Message.join(Message.Separator.COLON, text, part);
            }
        }
        return text;
    }

    @Override
    public Message localizableMessage() {
        return message;
    }
}
