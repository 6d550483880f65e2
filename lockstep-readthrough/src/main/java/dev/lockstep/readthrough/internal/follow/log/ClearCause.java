package dev.lockstep.readthrough.internal.follow.log;

import java.util.Locale;

/** Why a cache that follows the database's change log was cleared as a whole. */
public enum ClearCause {
    /** A table with the rule {@code table(*)}, which maps no column to keys, has changed. */
    TABLE,
    TRUNCATE,
    /** MySQL does not log the rows that a foreign key changes. */
    CASCADE,
    DDL,
    /** The log has a change, but does not say of which keys. */
    NO_KEYS,
    TOO_MANY_KEYS,
    /** No log reader confirmed within the cache's staleness bound that it had seen all changes. */
    NO_PROOF;

    /** The name in meters and health details. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
