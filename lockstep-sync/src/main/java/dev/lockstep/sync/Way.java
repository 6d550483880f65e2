package dev.lockstep.sync;

/**
 * How a source is copied.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum Way {
    /** By {@code PSYNC}, unless the source refuses that; then key by key. */
    AUTO,
    /** As a replica would, in the order of the source's writes. If the source refuses {@code PSYNC}, the copy does not begin. */
    PSYNC,
    /** Each changed key is read as a whole, in any order. The source is never asked for {@code PSYNC}. */
    KEY_BY_KEY
}
