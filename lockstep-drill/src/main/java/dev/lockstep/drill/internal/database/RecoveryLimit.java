package dev.lockstep.drill.internal.database;

/** How much longer writers with a cache may take to recover from a database fault than writers without one. */
public final class RecoveryLimit {

    public static final long NANOS = 2_000_000_000;

    private RecoveryLimit() {}
}
