package dev.lockstep.cli.shared;

/** A command refuses to begin. Its message tells the user why. */
public final class CommandRefusedException extends RuntimeException {

    public CommandRefusedException(String message) {
        super(message);
    }
}
