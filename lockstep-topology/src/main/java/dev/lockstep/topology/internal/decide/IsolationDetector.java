package dev.lockstep.topology.internal.decide;

import dev.lockstep.topology.NodeAddress;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Detects that this process and a primary may be on the minority side of a network partition, where unreachable sentinels may have replaced
 * that primary.
 *
 * <p>A failover needs a majority of the sentinels, a replica to promote, and {@code down-after-milliseconds}. So recent confirmation by
 * either the sentinels or the replicas rules it out.
 */
public final class IsolationDetector {

    /** A healthy replica acknowledges once a second, and its lag is reported in whole seconds. */
    private static final long MIN_WINDOW_NANOS = TimeUnit.SECONDS.toNanos(3);

    /** Sentinels are polled seldom, so one late answer would otherwise exceed a short window. */
    private static final long MIN_SENTINEL_SILENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    public final NodeAddress primary;
    /** The latest time at which a failover was ruled out. */
    private long confirmedAtNanos;
    /** Since when too few sentinels confirm the primary; null while enough do. */
    private @Nullable Long unconfirmedSinceNanos;

    public IsolationDetector(NodeAddress primary, long nowNanos) {
        this.primary = primary;
        this.confirmedAtNanos = nowNanos;
    }

    /**
     * Records the current observations, and returns whether the primary may have been replaced.
     *
     * @param sentinelsConfirmedAtNanos when at least half of the sentinels last named this primary; null if too few do now
     * @param replicaLag the longest time since a promotable replica was known to be a replica; null if that is unknown for any
     */
    public boolean update(
            @Nullable Long sentinelsConfirmedAtNanos,
            @Nullable Duration replicaLag,
            Duration downAfter,
            long nowNanos) {
        if (replicaLag != null) {
            confirm(nowNanos - replicaLag.toNanos());
        }
        if (sentinelsConfirmedAtNanos != null) {
            confirm(sentinelsConfirmedAtNanos);
            unconfirmedSinceNanos = null;
            return false;
        }
        if (unconfirmedSinceNanos == null) {
            unconfirmedSinceNanos = nowNanos;
        }
        return nowNanos - unconfirmedSinceNanos >= MIN_SENTINEL_SILENCE_NANOS
                && nowNanos - confirmedAtNanos >= Math.max(MIN_WINDOW_NANOS, downAfter.toNanos());
    }

    private void confirm(long atNanos) {
        if (atNanos - confirmedAtNanos > 0) {
            confirmedAtNanos = atNanos;
        }
    }
}
