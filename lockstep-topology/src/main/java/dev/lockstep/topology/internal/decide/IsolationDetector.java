package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether sentinels that this process cannot reach may have replaced a primary that still answers it. For one primary.
 *
 * <p>A failover needs a majority of the sentinels, a replica to promote, and {@code down-after-milliseconds}. So either the sentinels or
 * the replicas can rule it out, and the loss of only one of the two means nothing.
 */
public final class IsolationDetector {

    /** A healthy replica acknowledges once a second, and its lag is reported in whole seconds. */
    private static final long MIN_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** Sentinels are polled seldom, so one late answer would otherwise exceed a short window. */
    private static final long MIN_SENTINEL_SILENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    public final NodeAddress primary;
    private long confirmedAt;
    private @Nullable Long sentinelsSilentSince;

    public IsolationDetector(NodeAddress primary, long now) {
        this.primary = primary;
        this.confirmedAt = now;
    }

    /**
     * Takes the present observations, and returns whether the primary may have been replaced.
     *
     * @param sentinelsConfirmedAt see {@code SentinelGroup.confirmedAt}
     * @param replicaLag the longest time since a promotable replica was known to be a replica; null if that is unknown for any
     */
    public boolean update(
            @Nullable Long sentinelsConfirmedAt, @Nullable Duration replicaLag, Duration downAfter, long now) {
        if (replicaLag != null) {
            confirm(now - replicaLag.toNanos());
        }
        if (sentinelsConfirmedAt != null) {
            confirm(sentinelsConfirmedAt);
            sentinelsSilentSince = null;
            return false;
        }
        if (sentinelsSilentSince == null) {
            sentinelsSilentSince = now;
        }
        return now - sentinelsSilentSince >= MIN_SENTINEL_SILENCE_NANOS
                && now - confirmedAt >= Math.max(MIN_WINDOW_NANOS, downAfter.toNanos());
    }

    private void confirm(long at) {
        if (at - confirmedAt > 0) {
            confirmedAt = at;
        }
    }
}
