package dev.lockstep.client;

/** No primary was available within the call's timeout. The call was certainly not executed. */
public final class NoPrimaryException extends NotSentException {

    public NoPrimaryException(String message) {
        super(message);
    }

    /** @param cause why the last attempt to connect has failed */
    public NoPrimaryException(String message, Throwable cause) {
        super(message, cause);
    }
}
