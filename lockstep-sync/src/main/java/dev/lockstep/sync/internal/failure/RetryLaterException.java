package dev.lockstep.sync.internal.failure;

import dev.lockstep.topology.internal.Causes;
import dev.lockstep.topology.internal.ErrorCode;
import java.util.concurrent.ExecutionException;

/** A transient failure, such as a failover: the work in progress ends, and resumes from the progress recorded in the target. */
public final class RetryLaterException extends Exception {

    private enum Kind {
        UNANSWERED,
        CONNECTION_LOST,
        SLOTS_MOVING,
        OTHER
    }

    private final Kind kind;
    private final ErrorCode code;

    public RetryLaterException(String message) {
        this(message, ErrorCode.OTHER);
    }

    /** @param code of the server's error reply */
    public RetryLaterException(String message, ErrorCode code) {
        this(message, code.isRedirect() || code == ErrorCode.TRYAGAIN ? Kind.SLOTS_MOVING : Kind.OTHER, code);
    }

    private RetryLaterException(String message, Kind kind, ErrorCode code) {
        super(message);
        this.kind = kind;
        this.code = code;
    }

    /** Reports a pipeline that timed out or lost its connection, so that the server gave no reason. */
    public static RetryLaterException unanswered(String message) {
        return new RetryLaterException(message, Kind.UNANSWERED, ErrorCode.OTHER);
    }

    public static RetryLaterException slotsMoving(String message) {
        return new RetryLaterException(message, Kind.SLOTS_MOVING, ErrorCode.OTHER);
    }

    public boolean isUnanswered() {
        return kind == Kind.UNANSWERED;
    }

    /** Whether a connection ended, or was not made, without an error reply. A timeout of a command is neither. */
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

    /** Reports that the copy waits, because it would empty the target. */
    public static RetryLaterException emptySource() {
        return new RetryLaterException(
                "the source holds no key, but the target does: nothing is removed, and this waits until"
                        + " the source has one. Did you swap source and target? To have the target emptied, start"
                        + " with --existing replace");
    }

    /** Reports the failure of a future. */
    public static RetryLaterException of(ExecutionException failure) {
        Throwable cause = failure.getCause();
        String message = describeCauses(cause == null ? failure : cause);
        return cause instanceof ErrorReplyException reply
                ? new RetryLaterException(message, ErrorCode.of(reply.error()))
                : new RetryLaterException(message, Kind.CONNECTION_LOST, ErrorCode.OTHER);
    }

    /** Joins the messages of an exception and its causes. */
    public static String describeCauses(Throwable e) {
        StringBuilder text = new StringBuilder();
        for (Throwable cause : Causes.of(e)) {
            String message = Causes.message(cause);
            if (text.indexOf(message) < 0) {
                text.append(text.isEmpty() ? "" : ": ").append(message);
            }
        }
        return text.toString();
    }
}
