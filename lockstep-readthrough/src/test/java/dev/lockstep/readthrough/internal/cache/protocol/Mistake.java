package dev.lockstep.readthrough.internal.cache.protocol;

/** What a careless driver of the protocol would do. The exploration must find each of them. */
enum Mistake {
    /** The writer takes its lock after the deletion. */
    LOCKS_AFTER_DELETION,
    /** The writer reads the gate before it has its lock. */
    READS_GATE_BEFORE_LOCK,
    /** The writer does not wait until everybody knows the gate. */
    DOES_NOT_WAIT,
    /** The reader asks for the locks before it lays its claim. */
    ASKS_BEFORE_CLAIM,
    /** The reader asks for the locks after its load, or in the same statement, which sees what was there when it began. */
    ASKS_AFTER_LOAD,
    DOES_NOT_ASK,
    /** The reader fills without looking whether its claim is still there. */
    FILLS_WITHOUT_CLAIM,
    /** The reader fills what it loads in a transaction that began before it asked. */
    FILLS_FROM_OLD_SNAPSHOT,
    /** The reader fills what its own transaction has written and not committed. */
    FILLS_OWN_CHANGES,
    /** The reader asks for the lock of the key, and not for that of the cache. */
    ASKS_FOR_KEY_ONLY,
    /** The reader looks for the name of the cache after it has asked for the locks. */
    LOOKS_FOR_NAME_LAST,
    /** The name of the cache has no number, so that a failover brings an old one back. */
    NAME_WITHOUT_NUMBER,
    /** The number belongs to the history of a shard, and not to a slot. */
    NUMBER_BY_SHARD,
    /** The writer deletes at the shard to which the slot moves. */
    FOLLOWS_ASK,
    /** A switchover keeps the number, but loses writes. */
    KEEPS_NUMBER_IN_FAILOVER,
    /** A refresh of a value puts no mark into it, and replaces another one that looks the same. */
    REFRESHES_WITHOUT_MARK,
    /** A refresh loads before it puts its mark into the value. */
    LOADS_BEFORE_MARK,
    /** The writer does not wait until near caches have heard of the deletion. */
    DOES_NOT_WAIT_FOR_NEAR,
    /** A writer that clears the cache does not wait until nobody remembers its name. */
    DOES_NOT_WAIT_FOR_NAMES,
    /** A near cache shows what it has read in another history than the gate names. */
    KEEPS_NEAR_OF_ANY_HISTORY,
    /** A stale read accepts a reply of another history than its last gate names. */
    STALE_OF_ANY_HISTORY,
    /** A stale read takes a missing name of the cache for one that has only expired. */
    STALE_WITHOUT_NAME,
    /** A stale read accepts a name that was retired before its outage began. */
    STALE_BY_ANY_RETIRED_NAME,
    /** A process that cannot reach the database extends the name of the cache instead of retiring it. */
    EXTENDS_PROOF_IN_OUTAGE
}
