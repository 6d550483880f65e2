package dev.lockstep.sync;

/**
 * What a new {@link Sync} or a {@link Load} does with the keys that the target already has. It does not apply to a copy that resumes.
 *
 * <p>Later releases may add to this type, so a {@code switch} over it needs a {@code default}.
 */
public enum Existing {
    /** Keys that the source has are replaced. The others are removed one by one after the snapshot is copied. */
    REPLACE,
    /** If the target has any selected key, the copy does not begin. This is the default. */
    FAIL,
    /** All databases of the target are flushed before the copy begins, including the keys that the copy leaves out. */
    WIPE,

    /**
     * Only for a {@link Load}: existing keys stay as they are, and the missing keys and function libraries are added. Applications may
     * write meanwhile.
     */
    KEEP
}
