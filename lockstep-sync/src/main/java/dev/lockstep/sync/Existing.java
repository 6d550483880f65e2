package dev.lockstep.sync;

/**
 * What a new copy does with the keys that the target already has. A copy that resumes knows its own keys.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum Existing {
    /** Keys that the source has are replaced. The others are removed one by one after the snapshot is copied. */
    REPLACE,
    /** If there are any, the copy does not begin. */
    FAIL,
    /** All databases of the target are flushed before the copy begins, including the keys that the copy leaves out. */
    WIPE,

    /**
     * Only for a {@link Load}: they stay as they are, and the missing keys and function libraries are added. Applications may write
     * meanwhile.
     */
    KEEP
}
