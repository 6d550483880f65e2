package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.Warnings;
import dev.lockstep.readthrough.internal.cache.store.Keyspace;
import dev.lockstep.readthrough.internal.cache.store.RedisKey;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Detects keys for which the cache is slower than the database, logs why, and lets them bypass the cache for a while. Also adapts how long
 * a reader waits for another caller's load of the same key.
 */
final class ReadCostMonitor {

    private static final long MIN_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Keyspace keyspace;
    private final CacheConfig<?> spec;
    private final LongSupplier nanoClock;
    private final Warnings warnings;
    private final BypassTracker bypass = new BypassTracker();
    /** The limit of {@link WaitMode#ADAPTIVE}; none until such a wait has timed out. */
    private volatile long adaptiveWaitNanos = Long.MAX_VALUE;

    ReadCostMonitor(Keyspace keyspace, CacheConfig<?> spec, LongSupplier nanoClock, Warnings warnings) {
        this.keyspace = keyspace;
        this.spec = spec;
        this.nanoClock = nanoClock;
        this.warnings = warnings;
    }

    boolean isBypassed(RedisKey redisKey) {
        return spec.mayBypass() && bypass.isBypassed(redisKey.key(), nanoClock.getAsLong());
    }

    /** Records a finished read; {@code loadNanos} may be {@link BypassTracker#NO_LOAD}. */
    void recordRead(RedisKey redisKey, long startNanos, boolean missed, long loadNanos) {
        if (spec.mayBypass()
                && bypass.recordRead(redisKey.key(), startNanos, nanoClock.getAsLong(), missed, loadNanos)) {
            warnings.warnOnce(
                    "Some keys of the cache '{}' miss so often that querying the database directly is faster, so"
                            + " they temporarily bypass the cache. No action is needed",
                    keyspace);
        }
    }

    /** If a load exceeded the cache's maximum load time, bypasses its key for five times as long as it took. Returns whether it did. */
    boolean bypassIfTooSlow(RedisKey redisKey, long loadNanos) {
        long loadMillis = TimeUnit.NANOSECONDS.toMillis(loadNanos);
        if (loadMillis <= spec.maxLoadMillis()) {
            return false;
        }
        warnings.warnOnce(
                "A value for the cache '{}' took {} ms to load and was not cached, because longestLoad is {} ms."
                        + " Raise longestLoad, or speed up the query",
                keyspace,
                loadMillis,
                spec.maxLoadMillis());
        bypass.startBypass(
                redisKey.key(), nanoClock.getAsLong(), Math.max(BypassTracker.MIN_BYPASS_NANOS, 5 * loadNanos));
        return true;
    }

    long waitNanos(WaitMode mode) {
        return switch (mode) {
            case NONE -> 0;
            case ADAPTIVE -> Math.min(adaptiveWaitNanos, spec.maxWaitNanos());
            case FULL -> spec.maxWaitNanos();
            case WHOLE_LOAD -> Math.max(spec.maxWaitNanos(), TimeUnit.MILLISECONDS.toNanos(spec.maxLoadMillis()));
        };
    }

    /**
     * Limits later waits to twice the duration of the load that a reader ran after its wait timed out. If that load was quick, the awaited
     * load was probably blocked, perhaps by the waiting reader itself.
     */
    void onLoadAfterWaitTimeout(long loadNanos) {
        adaptiveWaitNanos = Math.max(MIN_WAIT_NANOS, 2 * loadNanos);
    }

    void onWaitTimeout() {
        if (spec.maxWaitNanos() > 0) {
            warnings.warnOnce(
                    "A read of the cache '{}' waited {} ms for another caller to load the value, and then ran the"
                            + " query itself. If this happens often, speed up the query or raise CacheSpec.waitForOthers"
                            + " (with Spring, lockstep.cache.NAME.wait-for-others)",
                    keyspace,
                    TimeUnit.NANOSECONDS.toMillis(spec.maxWaitNanos()));
        }
    }
}
