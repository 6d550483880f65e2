package dev.lockstep.format.internal.failure;

import dev.lockstep.topology.Message;

/** A server has answered with an error that a retry would get again. */
public final class ErrorReplyException extends OperatorNeededException {

    private final String error;

    /** @param error the text of the server's error reply */
    public ErrorReplyException(String message, String error) {
        this(Message.verbatim(message), error);
    }

    public ErrorReplyException(Message message, String error) {
        super(message);
        this.error = error;
    }

    public String error() {
        return error;
    }
}
