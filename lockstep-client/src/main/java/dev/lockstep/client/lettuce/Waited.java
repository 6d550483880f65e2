package dev.lockstep.client.lettuce;

/** A command for which the calling thread blocks. */
public interface Waited {

    /** Whether the thread waits for this command only. */
    boolean isAlone();
}
