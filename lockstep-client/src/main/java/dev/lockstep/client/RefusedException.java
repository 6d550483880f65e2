package dev.lockstep.client;

/**
 * The call was not executed, and repeating it does not help: for example, its keys belong to different slots, or its codec cannot
 * encode its arguments. The message says what to change.
 */
public class RefusedException extends NotSentException {

    private boolean acrossSlots;

    public RefusedException(String message) {
        super(message);
    }

    public RefusedException(String message, Throwable cause) {
        super(message, cause);
        this.acrossSlots = cause instanceof RefusedException earlier && earlier.acrossSlots;
    }

    /** The refusal of a command whose keys belong to different slots. */
    public static RefusedException acrossSlots(String message) {
        RefusedException refusal = new RefusedException(message);
        refusal.acrossSlots = true;
        return refusal;
    }

    /** Whether the call was refused because its keys belong to different slots. */
    public boolean isAcrossSlots() {
        return acrossSlots;
    }
}
