package dev.lockstep.client;

/**
 * The call was not executed, and repeating it does not help: for example, its keys belong to different slots, or its codec cannot
 * encode its arguments. The message says what to change.
 */
public class RefusedException extends NotSentException {

    public RefusedException(String message) {
        super(message);
    }

    public RefusedException(String message, Throwable cause) {
        super(message, cause);
    }
}
