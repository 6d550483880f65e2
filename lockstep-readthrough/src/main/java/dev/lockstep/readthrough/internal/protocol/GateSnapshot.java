package dev.lockstep.readthrough.internal.protocol;

import dev.lockstep.readthrough.internal.protocol.GateState.SlotEpoch;
import dev.lockstep.topology.SlotRange;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * This process's last read of the <em>gate</em>, a database row that protects a Redis cache from deletions lost in a failover. For each
 * Redis slot range, the gate holds the random <em>epoch ID</em> that valid entries carry, or marks the range as <em>closed</em> (caching is
 * disabled). For each cache, it may hold a <em>lease</em>: how long near (in-process) caches may serve a deleted key. Each change of a
 * lease has a unique revision.
 *
 * <p>Readers trust a snapshot for one second, counted from before its query. So if this process first sees a new epoch at time T, other
 * processes may serve entries of the old epoch until T + 1 s. A writer must not commit before then, which is why the snapshot records T.
 * Times are from the process's monotonic clock.
 *
 * @param version the row's version
 * @param queriedAtNanos the time just before the query
 * @param firstSeenNanosById when this process first read each epoch ID and lease revision. An epoch that reopens closed slots inherits the
 *     time at which they were first seen closed
 */
public record GateSnapshot(GateState state, long version, long queriedAtNanos, Map<String, Long> firstSeenNanosById) {

    /** Must be shorter than a failover. The process reads the gate again before this time ends. */
    public static final long VALIDITY_NANOS = Duration.ofSeconds(1).toNanos();

    public GateSnapshot {
        firstSeenNanosById = Map.copyOf(firstSeenNanosById);
    }

    /**
     * The first state that this process has read.
     *
     * @param repliedAtNanos when the reply came
     */
    public static GateSnapshot first(GateState state, long version, long queriedAtNanos, long repliedAtNanos) {
        Map<String, Long> firstSeenNanos = new HashMap<>();
        state.epochs().forEach(epoch -> firstSeenNanos.put(epoch.epochId(), repliedAtNanos));
        state.leases().forEach(lease -> firstSeenNanos.put(lease.revision(), repliedAtNanos));
        return new GateSnapshot(state, version, queriedAtNanos, firstSeenNanos);
    }

    /** Applies another read. Replies may arrive out of order, so the later query wins. */
    public GateSnapshot updatedWith(GateState newState, long newVersion, long newQueriedAtNanos, long repliedAtNanos) {
        if (newQueriedAtNanos - queriedAtNanos < 0) {
            return this;
        }
        if (newState.equals(state)) {
            return new GateSnapshot(state, newVersion, newQueriedAtNanos, firstSeenNanosById);
        }
        // A known epoch keeps its time, and a new epoch gets the time of the reply. An epoch that reopens closed slots
        // inherits their time, but only if no version was skipped: a skipped version may have opened the slots, and
        // other processes may still trust it.
        boolean isNextVersion = newVersion == version + 1;
        Map<String, Long> firstSeenNanos = new HashMap<>();
        for (int i = 0; i < newState.epochs().size(); i++) {
            String epochId = newState.epochs().get(i).epochId();
            Long previousNanos = firstSeenNanosById.get(epochId);
            long sinceNanos = previousNanos != null
                    ? previousNanos
                    : isNextVersion ? closedSinceNanos(newState.range(i), repliedAtNanos) : repliedAtNanos;
            // Ranges may share an epoch ID; keep the latest time.
            firstSeenNanos.merge(epochId, sinceNanos, (one, other) -> one - other > 0 ? one : other);
        }
        for (NearLease lease : newState.leases()) {
            firstSeenNanos.put(lease.revision(), firstSeenNanosById.getOrDefault(lease.revision(), repliedAtNanos));
        }
        return new GateSnapshot(newState, newVersion, newQueriedAtNanos, firstSeenNanos);
    }

    /**
     * Returns since when this process has known all these slots as closed, or the fallback if any is open. Writers need not wait again when
     * the slots reopen, since a process that still sees them as closed serves nothing from them.
     */
    private long closedSinceNanos(SlotRange slots, long fallbackNanos) {
        Long latestNanos = null;
        for (SlotEpoch old : state.epochsOverlapping(slots)) {
            if (!old.isClosed()) {
                return fallbackNanos;
            }
            long sinceNanos = knownSinceNanos(old);
            latestNanos = latestNanos == null || sinceNanos - latestNanos > 0 ? (Long) sinceNanos : latestNanos;
        }
        return latestNanos == null ? fallbackNanos : latestNanos;
    }

    /** The same state, which no read may trust any more. */
    public GateSnapshot expired() {
        return new GateSnapshot(state, version, queriedAtNanos - VALIDITY_NANOS, firstSeenNanosById);
    }

    /** Whether a read that begins now may trust this state. */
    public boolean isValidAt(long nowNanos) {
        return nowNanos - queriedAtNanos < VALIDITY_NANOS;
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
        return isKnownFor(VALIDITY_NANOS, lease, nowNanos)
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
                && isKnownFor(VALIDITY_NANOS + leaseNanos, lease, nowNanos);
    }

    /** Whether a writer's suspension of this cache's near caches still lasts. */
    public boolean isLeaseSuspended(int leaseId, long nowNanos) {
        NearLease lease = state.lease(leaseId);
        return lease != null
                && lease.isSuspension()
                && !isKnownFor(NearLease.SUSPENSION_DURATION.toNanos(), lease, nowNanos);
    }

    private boolean isKnownFor(long durationNanos, NearLease lease, long nowNanos) {
        Long sinceNanos = firstSeenNanosById.get(lease.revision());
        return sinceNanos != null && nowNanos - sinceNanos >= durationNanos;
    }

    /** Since when this process has known the epoch of a slot. */
    public long knownSinceNanos(int slot) {
        return knownSinceNanos(state.epochAt(slot));
    }

    long knownSinceNanos(SlotEpoch epoch) {
        Long sinceNanos = firstSeenNanosById.get(epoch.epochId());
        if (sinceNanos == null) {
            throw new IllegalArgumentException(
                    "Internal error: the current lockstep_gate state does not" + " contain " + epoch);
        }
        return sinceNanos;
    }
}
