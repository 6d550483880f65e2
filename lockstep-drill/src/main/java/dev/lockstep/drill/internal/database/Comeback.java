package dev.lockstep.drill.internal.database;

import java.util.List;
import java.util.stream.IntStream;

/**
 * Tells whether the writers of a cache come back once the faults are over. Its patience is counted in transactions of the writers
 * without a cache, which run in the same pods. So a busy machine stretches it, and cannot make writers seem gone.
 *
 * <p>Each list has the number of transactions that each writer has finished.
 *
 * @param writers of the cache, when the faults were over
 * @param withoutCache the writers without a cache at that time
 */
record Comeback(List<Long> writers, List<Long> withoutCache) {
    /** So many transactions take a writer at least as many seconds. */
    static final int PATIENCE = 30;

    /** How many writers are not back yet. One transaction is not enough, since it may have begun before the fault. */
    int missing(List<Long> writersNow) {
        return behind(writers, writersNow, RecoveryChecker.TRANSACTIONS);
    }

    /** Whether those that are missing now count as gone. */
    boolean isOver(List<Long> withoutCacheNow) {
        return behind(withoutCache, withoutCacheNow, PATIENCE) == 0;
    }

    private static int behind(List<Long> before, List<Long> now, int transactions) {
        return (int) IntStream.range(0, before.size())
                .filter(writer -> now.get(writer) - before.get(writer) < transactions)
                .count();
    }
}
