package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.Agreement;
import dev.lockstep.readthrough.CacheSpec;
import dev.lockstep.readthrough.DatabaseException;
import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.primary.PrimarySearch;
import dev.lockstep.readthrough.internal.cache.primary.ReadOrigin;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a cache load that reaches a database replica fails, is returned uncached, or is cached; see {@link CacheSpec#replicas}.
 *
 * <p>A never-older cache fails the load, or returns the value uncached if replicas are allowed. A soon-equal cache returns the value, and
 * caches it if replicas are allowed.
 *
 * <p>If the user has not chosen, a soon-equal cache whose DataSource has never led to a primary enters <em>replica mode</em>: it assumes
 * that replicas are intended, and caches their values. But the process may have started during a switchover. So a few later loads, at
 * doubling intervals, <em>search</em> for a primary by discarding connections to replicas. If one finds it, the cache is cleared.
 */
public final class ReplicaLoadHandler {

    private static final long INITIAL_SEARCH_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long MAX_SEARCH_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(3);

    private enum Mode {
        UNDECIDED,
        REPLICA,
        PRIMARY_FOUND
    }

    private final String cacheName;
    private final boolean neverOlder;
    /** The user's setting: true allows replicas, false forbids them, and null means that the user has not chosen. */
    private final @Nullable Boolean replicasAllowed;

    private final Runnable clearCache;
    private final LongSupplier nanoClock;
    private final Warnings warnings = new Warnings();
    public final LongAdder replicaLoadCount = new LongAdder();

    /** Changes only under the lock, and only to a later constant. */
    private volatile Mode mode = Mode.UNDECIDED;

    /** In replica mode, the time between searches for a primary. Searching ends once it exceeds the maximum. */
    private long searchIntervalNanos = INITIAL_SEARCH_INTERVAL_NANOS;

    private long lastSearchNanos;

    /** @param clearCache deletes all values of the cache, and does not wait */
    public ReplicaLoadHandler(String cacheName, CacheConfig<?> spec, Runnable clearCache, LongSupplier nanoClock) {
        this.cacheName = cacheName;
        neverOlder = spec.agreement() == Agreement.NEVER_OLDER;
        replicasAllowed = spec.replicas();
        this.clearCache = clearCache;
        this.nanoClock = nanoClock;
    }

    /** Whether the DataSource's first connections decide on replica mode, because the user has not chosen. */
    public boolean autoDetectsReplicas() {
        return !neverOlder && replicasAllowed == null;
    }

    /**
     * Returns which pooled connections a load discards before it runs. Replicas are accepted if the user allows them, and in replica mode
     * between searches. If a search is due, this call assigns it to the caller and schedules the next one.
     */
    PrimarySearch.Goal searchGoal() {
        return Boolean.TRUE.equals(replicasAllowed) || (mode == Mode.REPLICA && !tryStartSearch())
                ? PrimarySearch.Goal.NO_FORMER_PRIMARY
                : PrimarySearch.Goal.NO_REPLICA;
    }

    /** Returns whether a search is due. If so, records it as started and doubles the interval. */
    private synchronized boolean tryStartSearch() {
        long nowNanos = nanoClock.getAsLong();
        if (searchIntervalNanos > MAX_SEARCH_INTERVAL_NANOS || nowNanos - lastSearchNanos < searchIntervalNanos) {
            return false;
        }
        lastSearchNanos = nowNanos;
        searchIntervalNanos *= 2;
        return true;
    }

    void onPrimaryFound() {
        if (mode != Mode.PRIMARY_FOUND && leaveReplicaMode()) {
            clearCache.run();
        }
    }

    /** Ends replica mode permanently, and returns whether it was active. */
    private synchronized boolean leaveReplicaMode() {
        boolean wasReplicaMode = mode == Mode.REPLICA;
        mode = Mode.PRIMARY_FOUND;
        return wasReplicaMode;
    }

    /**
     * Records a load for which no primary was found, and returns whether its result may be cached.
     *
     * @param everHadPrimary whether another cache of this database has seen one
     * @throws DatabaseException if the result must not even be returned
     */
    boolean admitLoad(ReadOrigin origin, boolean everHadPrimary) throws DatabaseException {
        boolean isAllowed = Boolean.TRUE.equals(replicasAllowed);
        if (neverOlder && !isAllowed) {
            throw new DatabaseException(
                    DatabaseException.Reason.REPLICA,
                    "The connections of the cache '" + cacheName + "' point to a replica or a former primary ("
                            + origin.server()
                            + "), which may have stale data. During a switchover, try again."
                            + " Otherwise point the DataSource at the primary, or accept stale values with"
                            + " CacheSpec.replicas(true).");
        }
        if (isAllowed) {
            replicaLoadCount.increment();
            return !neverOlder;
        }
        if (autoDetectsReplicas() && !everHadPrimary && tryEnterReplicaMode()) {
            replicaLoadCount.increment();
            warnings.warnOnce(
                    "The cache '{}' stores values read from a replica ({}), because its DataSource has not yet"
                            + " connected to a primary. If the replica lags, stale values remain until they expire. Set"
                            + " CacheSpec.replicas(true) to accept this, or replicas(false) to prevent it",
                    cacheName,
                    origin.server());
            return true;
        }
        onUncachedReplicaLoad();
        return false;
    }

    /** Enters replica mode unless a primary has been seen. Returns whether the mode is now active. */
    private synchronized boolean tryEnterReplicaMode() {
        if (mode == Mode.UNDECIDED) {
            mode = Mode.REPLICA;
            lastSearchNanos = nanoClock.getAsLong();
        }
        return mode == Mode.REPLICA;
    }

    /** Records that a caller gets an answer that is not the primary's, and is not cached. */
    public void onUncachedReplicaLoad() {
        replicaLoadCount.increment();
        warnings.warnOnce(
                "A value for the cache '{}' was read from a database replica or a former primary, and was not"
                        + " cached because it may be stale. To cache such values, route their queries to the primary. The"
                        + " metric lockstep.readthrough.replica.answers counts these reads",
                cacheName);
    }
}
