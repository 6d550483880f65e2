package dev.lockstep.sync;

/**
 * Receives the progress of a cut-over (the final switch from source to target) requested by a {@link CutOverOrder}. Callbacks may block the
 * cut-over, so they must return quickly.
 */
public interface CutOverListener {

    /** Ignores all events. */
    CutOverListener NONE = new CutOverListener() {};

    /** A line for the user, at each step and every few seconds of a long one. */
    default void step(String line) {}

    /**
     * The source's writes will not be paused, so the application must stop writing now. The cut-over waits without a time limit, and
     * sees by itself when the writes have stopped. Called at most once.
     */
    default void stopTheWriters() {}
}
