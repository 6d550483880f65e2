package dev.lockstep.sync;

/** Checks that a target equals its source while the source's writes are paused; usually a {@link dev.lockstep.sync.verify.Verify}. */
@FunctionalInterface
public interface Proof {

    /** Whether the two are equal beyond doubt. */
    boolean holds() throws InterruptedException;
}
