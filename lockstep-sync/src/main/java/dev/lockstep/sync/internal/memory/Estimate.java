package dev.lockstep.sync.internal.memory;

/**
 * The bytes that some files take in one server, at their peak and at their end.
 *
 * @param minBytes a lower bound
 * @param estimatedBytes a generous estimate
 * @param largestDerivedBytes likewise, of a key that a command makes from others
 */
record Estimate(
        long minBytes, long minFinalBytes, long estimatedBytes, long estimatedFinalBytes, long largestDerivedBytes) {

    static final Estimate NONE = new Estimate(0, 0, 0, 0, 0);

    /** With other files that are loaded after these. */
    Estimate then(Estimate next) {
        return new Estimate(
                Math.max(minBytes, minFinalBytes + next.minBytes),
                minFinalBytes + next.minFinalBytes,
                Math.max(estimatedBytes, estimatedFinalBytes + next.estimatedBytes),
                estimatedFinalBytes + next.estimatedFinalBytes,
                Math.max(largestDerivedBytes, next.largestDerivedBytes));
    }
}
