package dev.lockstep.sync.internal.backup.memory;

/** When a load refuses data that may not fit into the target's memory. Otherwise it warns, and refuses only what cannot fit. */
public enum FitRequirement {
    ALWAYS,
    /** If the load first deletes keys of the target, which a failure would not bring back. */
    IF_DELETING,
    NEVER
}
