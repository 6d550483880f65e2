package dev.lockstep.sync.internal.copy.cutover;

/** How a cut-over stops writes to the source. */
public enum WriteStopMode {
    /** The cut-over pauses them, by {@code CLIENT PAUSE}. */
    PAUSE,
    /** The operator has already stopped the writers. Any write aborts the cut-over. */
    STOPPED,
    /** The cut-over compares while writes go on, asks the operator to stop the writers, and waits until they have stopped. */
    ASK
}
