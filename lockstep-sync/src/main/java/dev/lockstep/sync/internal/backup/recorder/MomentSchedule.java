package dev.lockstep.sync.internal.backup.recorder;

import dev.lockstep.sync.internal.backup.archive.MomentLimits;
import dev.lockstep.sync.internal.transfer.server.RoundTripTime;
import java.util.ArrayDeque;
import java.util.Deque;

/**
 * Schedules a backup's per-second query for the primaries' replication positions, so that all primaries run it just before the full second.
 * Confined to one thread.
 */
final class MomentSchedule {

    private static final long SECOND_MILLIS = 1_000;
    /** Nearly as early as a restore accepts, which leaves a busy machine the most time. */
    private static final long MIN_LEAD_MILLIS = MomentLimits.MAX_LEAD.toMillis() - 10;

    private static final int RECENT_SAMPLES = 5;
    private static final int BASELINE_SAMPLES = 60;

    /** Newest first. */
    private final Deque<Long> latenciesMillis = new ArrayDeque<>();

    /** How long before the full second the query is sent. */
    private long leadMillis = MIN_LEAD_MILLIS;

    /**
     * Adapts the lead time to the observed latency.
     *
     * <p>Short delays are ignored. On a busy machine one primary replies late and another at once, and an earlier query would make the fast
     * primary's position too old. So the expected latency is the minimum of the recent samples, capped at the last minute's minimum plus
     * one round trip. That round trip allows for a slower network, or for the second query that migrating slots need.
     *
     * @param latencyMillis the time until the last primary ran the query
     * @param rtt the round-trip time of the farthest primary
     */
    void recordLatency(long latencyMillis, RoundTripTime rtt) {
        latenciesMillis.addFirst(latencyMillis);
        if (latenciesMillis.size() > BASELINE_SAMPLES) {
            latenciesMillis.removeLast();
        }
        if (latenciesMillis.size() >= RECENT_SAMPLES) {
            long expectedMillis =
                    Math.min(minLatencyMillis(RECENT_SAMPLES), minLatencyMillis(BASELINE_SAMPLES) + rtt.millis());
            leadMillis = Math.max(MIN_LEAD_MILLIS, expectedMillis + MIN_LEAD_MILLIS / 2);
        }
    }

    private long minLatencyMillis(int samples) {
        return latenciesMillis.stream().limit(samples).min(Long::compare).orElseThrow();
    }

    long millisToWait(long nowMillis) {
        return SECOND_MILLIS - (nowMillis + leadMillis) % SECOND_MILLIS;
    }
}
