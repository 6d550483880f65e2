package dev.lockstep.readthrough;

import java.util.Locale;

/** The consistency level of a cache relative to its database. */
public enum Agreement {

    /**
     * A read that begins after a commit never gets an older value, even while nodes fail. Writers call {@link ReadThrough#changing} before
     * they commit, which costs them a database lock, a Redis deletion and a read of one row in {@code lockstep_gate}. Needs small tables in
     * the database, and a Redis that reports its replication history (its replication ID).
     */
    NEVER_OLDER,

    /**
     * A read may get an older value until the writer's {@link ReadThrough#changed} has returned, which it calls after the commit.
     * If the writer dies in between, the old value stays until it expires. A failover may bring an older value back for a moment,
     * until the writer's process has repeated the deletion. If Redis shows no replication history, nobody notices a lost deletion, and
     * the older value stays until it expires. Needs nothing in the database.
     */
    SOON_EQUAL;

    /** Its name in settings, such as {@code never-older}. */
    public String id() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
