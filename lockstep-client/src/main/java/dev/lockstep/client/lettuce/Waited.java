package dev.lockstep.client.lettuce;

/** A command whose caller's thread does nothing but wait for it. */
public interface Waited {

    /** Whether the thread waits for this command only. */
    boolean isAlone();
}
