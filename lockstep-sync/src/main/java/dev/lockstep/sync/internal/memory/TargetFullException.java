package dev.lockstep.sync.internal.memory;

/** A load has stopped to leave the rest of a server's memory to its applications. */
public final class TargetFullException extends RuntimeException {

    TargetFullException(String message) {
        super(message);
    }
}
