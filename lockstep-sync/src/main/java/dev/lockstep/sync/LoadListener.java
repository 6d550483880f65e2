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
     * @param bytes how many unpacked bytes of the files this phase has done
     * @param of how many there are; 0 while that is not known
     */
    default void progress(Phase phase, long bytes, long of) {}

    /** Something is left out or is worth a look. Each text comes once, and is in the result too. */
    default void warning(String text) {}

    /** Called for each such key by the check, and by the load for those that the target gets meanwhile. A warning sums them up. */
    default void kept(KeptKey key) {}

    /** The check cannot tell whether the data fit into the target's memory. A warning says why. */
    default void memoryUnknown() {}
}
