package dev.lockstep.sync.internal.trouble;

/** The source moved slots in a way that the copy cannot follow. A new full copy begins when no slot is moving. */
public final class SlotsMovedException extends RuntimeException {

    public SlotsMovedException(String why) {
        super(why);
    }
}
