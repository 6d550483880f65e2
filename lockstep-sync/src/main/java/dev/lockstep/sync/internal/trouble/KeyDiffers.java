package dev.lockstep.sync.internal.trouble;

/** A key of the target differs from the source's, so a command cannot have the effect that it had at the source. */
public final class KeyDiffers extends RuntimeException {

    public KeyDiffers(String what) {
        super(what);
    }
}
