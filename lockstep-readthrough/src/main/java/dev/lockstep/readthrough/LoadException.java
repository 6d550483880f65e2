package dev.lockstep.readthrough;

/** A {@link Loader} has failed with a checked exception, or its database could not be reached. The cause says how. */
public final class LoadException extends RuntimeException {

    public LoadException(String message, Throwable cause) {
        super(message, cause);
    }
}
