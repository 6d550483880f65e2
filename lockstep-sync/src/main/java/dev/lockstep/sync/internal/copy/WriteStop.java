package dev.lockstep.sync.internal.copy;

/** How a cut-over ends the writes to the source. */
enum WriteStop {
    /** The cut-over pauses them, by {@code CLIENT PAUSE}. */
    PAUSE,
    /** The operator has stopped the writers already. A write calls the cut-over off. */
    STOPPED,
    /** The cut-over compares while writes go on, asks the operator to stop the writers, and waits until they have stopped. */
    ASK
}
