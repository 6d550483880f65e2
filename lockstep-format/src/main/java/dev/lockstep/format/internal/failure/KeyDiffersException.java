package dev.lockstep.format.internal.failure;

/** A key of the target differs from the source's, so a command cannot have the effect that it had at the source. */
public final class KeyDiffersException extends RuntimeException {

    public KeyDiffersException(String message) {
        super(message);
    }
}
