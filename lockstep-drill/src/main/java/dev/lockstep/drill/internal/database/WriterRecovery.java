package dev.lockstep.drill.internal.database;

import java.util.List;
import java.util.stream.IntStream;

/**
 * Decides whether the writer threads of a cache recover once a drill's faults are over. The timeout is measured in transactions of the
 * baseline writers, which use no cache and run in the same processes. A busy machine therefore extends it, and cannot make writers seem
 * stuck.
 *
 * <p>Each list has the number of transactions that each writer has completed.
 *
 * @param initialCounts those of the cache's writers when the faults were over
 * @param initialBaselineCounts those of the baseline writers at that time
 */
record WriterRecovery(List<Long> initialCounts, List<Long> initialBaselineCounts) {
    /** The timeout, in transactions per baseline writer. Writers are paced at one transaction per second, so this is about 30 s or more. */
    static final int TIMEOUT_TRANSACTIONS = 30;

    /** How many writers have not recovered yet. One transaction is not enough, since it may have begun before the fault. */
    int countUnrecovered(List<Long> counts) {
        return countLagging(initialCounts, counts, RecoveryChecker.REQUIRED_TRANSACTIONS);
    }

    /** Whether the writers that have not recovered by now count as stuck. */
    boolean hasTimedOut(List<Long> baselineCounts) {
        return countLagging(initialBaselineCounts, baselineCounts, TIMEOUT_TRANSACTIONS) == 0;
    }

    private static int countLagging(List<Long> before, List<Long> now, int requiredTransactions) {
        return (int) IntStream.range(0, before.size())
                .filter(writer -> now.get(writer) - before.get(writer) < requiredTransactions)
                .count();
    }
}
