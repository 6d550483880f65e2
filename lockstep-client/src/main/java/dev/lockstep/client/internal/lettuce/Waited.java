package dev.lockstep.client.internal.lettuce;

/** Marks a command whose calling thread blocks until it completes: a synchronous call, or part of a batch. */
public interface Waited {

    /** True for a synchronous call, and false for part of a batch. */
    boolean isAlone();
}
