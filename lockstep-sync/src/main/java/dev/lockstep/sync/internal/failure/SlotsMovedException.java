package dev.lockstep.sync.internal.failure;

/** The source moved slots in a way that the copy cannot follow. A new full copy begins when no slot is moving. */
public final class SlotsMovedException extends RuntimeException {

    public SlotsMovedException(String message) {
        super(message);
    }
}
