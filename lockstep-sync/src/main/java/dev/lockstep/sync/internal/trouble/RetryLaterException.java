package dev.lockstep.sync.internal.trouble;

import dev.lockstep.topology.internal.Causes;
import java.util.concurrent.ExecutionException;

/** A failure that may pass, such as a failover: the work in progress ends, and resumes from the target's records. */
public final class RetryLaterException extends Exception {

    private final boolean unanswered;

    public RetryLaterException(String why) {
        this(why, false);
    }

    private RetryLaterException(String why, boolean unanswered) {
        super(why);
        this.unanswered = unanswered;
    }

    /** Reports a pipeline that ended in silence or with its connection, so that the server gave no reason. */
    public static RetryLaterException unanswered(String why) {
        return new RetryLaterException(why, true);
    }

    public boolean isUnanswered() {
        return unanswered;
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
        return new RetryLaterException(causes(cause == null ? failure : cause));
    }

    /** Joins the messages of an exception and its causes. */
    public static String causes(Throwable e) {
        StringBuilder text = new StringBuilder();
        for (Throwable cause : Causes.of(e)) {
            String message = cause.getMessage() == null ? cause.getClass().getSimpleName() : cause.getMessage();
            if (text.indexOf(message) < 0) {
                text.append(text.isEmpty() ? "" : ": ").append(message);
            }
        }
        return text.toString();
    }
}
