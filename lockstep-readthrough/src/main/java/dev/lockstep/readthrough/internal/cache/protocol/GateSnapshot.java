package dev.lockstep.readthrough.internal.cache.protocol;

import dev.lockstep.readthrough.internal.cache.protocol.GateState.SlotEpoch;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * One process's last read of the gate, and how long that process has known each part of it.
 *
 * <p>Readers trust a snapshot for one second. So if this process first sees a change at time T, others may act on the previous state until
 * T + 1 s. Whoever relies on a change must wait until then:
 *
 * <ul>
 *   <li>a writer, before it commits under a new epoch ({@link #knownSinceNanos(int)}) or a new lease ({@link #nearWaitNanos});
 *   <li>a near cache, before it serves hits under a new lease ({@link #allowsNearHits}).
 * </ul>
 *
 * @param version the row's version
 * @param queriedAtNanos the process's monotonic time just before the query
 */
public record GateSnapshot(GateState state, long version, long queriedAtNanos, FirstSeenTimes firstSeen) {

    /** Must be shorter than a failover. The process reads the gate again before this time ends. */
    public static final long VALIDITY_NANOS = Duration.ofSeconds(1).toNanos();

    /** The first state that this process has read. */
    public static GateSnapshot first(GateState state, long version, long queriedAtNanos, long repliedAtNanos) {
        return new GateSnapshot(state, version, queriedAtNanos, FirstSeenTimes.NONE.forState(state, repliedAtNanos));
    }

    /** Applies another read. Replies may arrive out of order, so the later query wins. */
    public GateSnapshot updatedWith(GateState newState, long newVersion, long newQueriedAtNanos, long repliedAtNanos) {
        if (newQueriedAtNanos - queriedAtNanos < 0) {
            return this;
        }
        if (newState.equals(state)) {
            return new GateSnapshot(state, newVersion, newQueriedAtNanos, firstSeen);
        }
        // Slots count as closed until now only if no version was skipped: a skipped one may have opened them.
        FirstSeenTimes times = newVersion == version + 1
                ? firstSeen.forSuccessor(state, newState, repliedAtNanos)
                : firstSeen.forState(newState, repliedAtNanos);
        return new GateSnapshot(newState, newVersion, newQueriedAtNanos, times);
    }

    /** The same state, backdated so that no read trusts it any more. */
    public GateSnapshot expired() {
        return new GateSnapshot(state, version, queriedAtNanos - VALIDITY_NANOS, firstSeen);
    }

    /** Whether a read that begins now may trust this state. */
    public boolean isValidAt(long nowNanos) {
        return nowNanos - queriedAtNanos < VALIDITY_NANOS;
    }

    /** Since when this process has known the epoch of a slot. */
    public long knownSinceNanos(int slot) {
        return knownSinceNanos(state.epochAt(slot));
    }

    long knownSinceNanos(SlotEpoch epoch) {
        return firstSeen.of(epoch.epochId());
    }

    /** How long this process has known a revision of a lease or of a running format. */
    public long ageNanos(String revision, long nowNanos) {
        return nowNanos - firstSeen.of(revision);
    }

    /**
     * How long a writer must wait between a deletion and its commit, for near caches to drop the key. While a lease is new this is the
     * maximum, since other processes may still use the previous one.
     */
    public long nearWaitNanos(int leaseId, long nowNanos) {
        NearLease lease = state.lease(leaseId);
        if (lease == null) {
            return 0;
        }
        return ageNanos(lease.revision(), nowNanos) >= VALIDITY_NANOS
                ? TimeUnit.MILLISECONDS.toNanos(lease.millis())
                : NearLease.MAX_DURATION.toNanos();
    }

    /**
     * Whether a near cache with a lease of this length may serve hits. The gate's lease must be at least as long. It must also be old
     * enough that all writers have seen it, and that the deletions of earlier writers have reached the near cache.
     */
    public boolean allowsNearHits(int leaseId, long leaseNanos, long nowNanos) {
        NearLease lease = state.lease(leaseId);
        return lease != null
                && TimeUnit.MILLISECONDS.toNanos(lease.millis()) >= leaseNanos
                && ageNanos(lease.revision(), nowNanos) >= VALIDITY_NANOS + leaseNanos;
    }

    /** Whether a writer's suspension of this cache's near caches still lasts. */
    public boolean isLeaseSuspended(int leaseId, long nowNanos) {
        NearLease lease = state.lease(leaseId);
        return lease != null
                && lease.isSuspension()
                && ageNanos(lease.revision(), nowNanos) < NearLease.SUSPENSION_DURATION.toNanos();
    }
}
