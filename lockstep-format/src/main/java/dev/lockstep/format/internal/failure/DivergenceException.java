package dev.lockstep.format.internal.failure;

/** The target no longer equals the source, and only a new full copy can repair that. */
public final class DivergenceException extends RuntimeException {

    public DivergenceException(String message) {
        super(message);
    }
}
