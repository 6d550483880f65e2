package dev.lockstep.format.internal.command;

/** How a replicated command is applied when its keys fall into different slots of the target cluster. */
public enum CrossSlotRule {
    /** It is refused: its keys must be in one slot. */
    ONE_SLOT,
    /** Each key is handled separately, as in DEL or MSET. */
    INDEPENDENT,
    /** The first key's value moves to the second key, as in RENAME. */
    RELOCATED,
    /** The first key's value is copied to the second key, as in COPY. */
    DUPLICATED,
    /** Elements move from the first key to the second, as in LMOVE. */
    TRANSFERRED,
    /** One key is computed from the others, as in ZUNIONSTORE. */
    COMPUTED
}
