package dev.lockstep.sync;

/** How a named moment relates to the start of a loss. */
public enum LossCandidate {
    /** The last moment before a flush, a restart or a quick deletion. */
    LAST,
    /** The start is not known, and this moment precedes the whole decline. */
    EARLIEST,
    /** The start is not known, and the loss had begun by this moment or right after it. */
    LATEST,
    /** The last peak of the key count, as earlier releases named it. A later moment may be better. */
    PEAK
}
