package dev.lockstep.sync.internal.backup.memory;

/** Thrown when a load of files stops in order to leave the rest of a target server's memory to its applications. */
public final class TargetFullException extends RuntimeException {

    TargetFullException(String message) {
        super(message);
    }
}
