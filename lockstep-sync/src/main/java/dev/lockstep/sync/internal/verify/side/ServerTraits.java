package dev.lockstep.sync.internal.verify.side;

/**
 * The version-dependent features of a server that a comparison uses.
 *
 * @param absoluteExpiry whether it has PEXPIRETIME (since 7.0)
 * @param fieldExpiry whether it has HPEXPIRETIME (since Redis 7.4 and Valkey 9.0)
 * @param streamCounters whether it reports a stream's highest deleted id and number of added entries (since 7.0)
 * @param readCounts whether it replicates how many entries a consumer group has read (since 7.2)
 * @param functions whether it has FUNCTION (since 7.0)
 */
public record ServerTraits(
        boolean absoluteExpiry, boolean fieldExpiry, boolean streamCounters, boolean readCounts, boolean functions) {

    /** Returns these traits with each feature turned off whose argument is false. */
    public ServerTraits limitedTo(boolean withFieldExpiry, boolean withStreamCounters) {
        return new ServerTraits(
                absoluteExpiry,
                fieldExpiry && withFieldExpiry,
                streamCounters && withStreamCounters,
                readCounts,
                functions);
    }
}
