package dev.lockstep.sync;

/** Receives the events of a {@link Load}, on the thread that runs it. */
public interface LoadListener {

    /** Ignores all events. */
    LoadListener NONE = new LoadListener() {};

    /** The steps of a load, in their order. */
    enum Phase {
        /** The files are searched for damage. */
        READ,
        /** Their values and commands are compared with what the target can take. */
        CHECK,
        /** The target is written to. */
        LOAD
    }

    /**
     * Called when a phase begins, and then a few times a second.
     *
     * @param bytes the uncompressed bytes processed in this phase
     * @param totalBytes the total to process; 0 while unknown
     */
    default void progress(Phase phase, long bytes, long totalBytes) {}

    /** Reports something that was skipped or needs attention. Each warning is reported once, and is also in the result. */
    default void warning(String text) {}

    /**
     * Called for each existing key that {@link Existing#KEEP} leaves unchanged: during the check, or during the load if the key appears
     * later. A warning summarizes them.
     */
    default void kept(KeptKey key) {}

    /** The check cannot tell whether the data fit into the target's memory. A warning says why. */
    default void memoryUnknown() {}
}
