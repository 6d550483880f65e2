package dev.lockstep.cli.shared;

/** A command refuses to begin. Its message tells the user why. */
public final class CommandRefusedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public CommandRefusedException(String message) {
        super(message);
    }
}
