package dev.lockstep.sync.internal.memory;

/**
 * The bytes that some files take in one server, at their peak and at their end.
 *
 * @param least a lower bound
 * @param likely a generous estimate
 * @param largestDerived likewise, of a key that a command makes from others
 */
record Estimate(long least, long leastAtEnd, long likely, long likelyAtEnd, long largestDerived) {

    static final Estimate NONE = new Estimate(0, 0, 0, 0, 0);

    /** With other files that are loaded after these. */
    Estimate then(Estimate next) {
        return new Estimate(
                Math.max(least, leastAtEnd + next.least),
                leastAtEnd + next.leastAtEnd,
                Math.max(likely, likelyAtEnd + next.likely),
                likelyAtEnd + next.likelyAtEnd,
                Math.max(largestDerived, next.largestDerived));
    }
}
