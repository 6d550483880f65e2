package dev.lockstep.sync.internal.backup.memory;

/**
 * The memory that loading some files takes in one target server, at the peak and at the end. The {@code min} figures are lower bounds, the
 * {@code estimated} ones generous estimates.
 *
 * @param largestDerivedBytes a generous estimate of the largest key that a command such as ZUNIONSTORE derives from others
 */
record MemoryEstimate(
        long minPeakBytes,
        long minFinalBytes,
        long estimatedPeakBytes,
        long estimatedFinalBytes,
        long largestDerivedBytes) {

    static final MemoryEstimate NONE = new MemoryEstimate(0, 0, 0, 0, 0);

    /** The combined estimate if other files are loaded after these. */
    MemoryEstimate followedBy(MemoryEstimate next) {
        return new MemoryEstimate(
                Math.max(minPeakBytes, minFinalBytes + next.minPeakBytes),
                minFinalBytes + next.minFinalBytes,
                Math.max(estimatedPeakBytes, estimatedFinalBytes + next.estimatedPeakBytes),
                estimatedFinalBytes + next.estimatedFinalBytes,
                Math.max(largestDerivedBytes, next.largestDerivedBytes));
    }
}
