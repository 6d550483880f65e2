package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.format.EntryFormat;
import org.jspecify.annotations.Nullable;

/**
 * The pure decisions of a stale read.
 *
 * <p>A stale read validates the entries in Redis by the last snapshot of the gate, although that has expired. It writes nothing. So it
 * still notices each deletion in its Redis, and each failover, which may undo deletions. It misses the commits of writers that have changed
 * the gate instead of deleting, and those that only a follower of the log would report.
 *
 * <p>The tokens of a followed cache expire without a follower. Extending them would break the bound for other processes. Ignoring a missing
 * token would undo a clear, which deletes it. So a token that is about to expire is retired, and a clear still deletes it.
 *
 * @param limitNanos for how long after the last read of the gate
 */
public record StaleIfError(long limitNanos) {

    /** A token is checked ten times per TTL, and retired when no more than three checks remain. */
    private static final int CHECKS_PER_TTL = 10;

    private static final int CHECKS_IN_RESERVE = 3;

    /** Whether a read that begins now may go by this snapshot, if the database cannot be reached. */
    public boolean covers(GateSnapshot last, long nowNanos) {
        return nowNanos - last.queriedAtNanos() < limitNanos;
    }

    /**
     * Turns a retired token back into the token, provided that it was still valid when the outage began.
     *
     * @param seenAlive the last unretired token that this process has found at the key since its last read of the gate; null if none
     */
    public static EntryReply restore(EntryReply reply, @Nullable String seenAlive) {
        return seenAlive != null && EntryFormat.retire(seenAlive).equals(reply.text())
                ? new EntryReply(seenAlive, reply.replicationId())
                : reply;
    }

    public static long checkIntervalMillis(long tokenTtlMillis) {
        return tokenTtlMillis / CHECKS_PER_TTL;
    }

    /** A token with less time left is retired. One that a follower still extends stays far above that. */
    public static long retireBelowMillis(long tokenTtlMillis) {
        return CHECKS_IN_RESERVE * checkIntervalMillis(tokenTtlMillis);
    }
}
