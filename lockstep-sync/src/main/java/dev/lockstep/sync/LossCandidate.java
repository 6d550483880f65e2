package dev.lockstep.sync;

/**
 * How a suggested restore point relates to the start of a key loss. When a backup detects that its source has lost keys, it names one or
 * more moments (points in time) as candidates to restore.
 */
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
