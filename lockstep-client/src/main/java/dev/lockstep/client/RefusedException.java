package dev.lockstep.client;

/**
 * The call was not executed, and never will be as it is: its keys belong to different slots, or its codec cannot write its
 * arguments. Repeating it does not help; the message says what to change.
 */
public class RefusedException extends NotSentException {

    public RefusedException(String message) {
        super(message);
    }

    public RefusedException(String message, Throwable cause) {
        super(message, cause);
    }
}
