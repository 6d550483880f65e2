package dev.lockstep.readthrough.internal.cache.read;

import dev.lockstep.readthrough.internal.cache.config.CacheConfig;
import dev.lockstep.readthrough.internal.cache.config.TimeAndRandom;
import dev.lockstep.readthrough.internal.cache.format.Payload;

/**
 * A loaded value as it is stored in Redis, and its time to live.
 *
 * @param payload the encoded value, with its refresh time if the cache refreshes ahead
 * @param ttlMillis 0 if the value is not to be cached
 */
record ExpiringPayload(String payload, long ttlMillis) {

    /** Shortens each expiry by up to a tenth, so that values that were loaded together do not expire together. */
    static ExpiringPayload of(String loaded, CacheConfig<?> spec, TimeAndRandom timeAndRandom) {
        return of(loaded, Long.MAX_VALUE, spec, timeAndRandom);
    }

    /** @param maxTtlMillis a limit for this value alone */
    static ExpiringPayload of(String loaded, long maxTtlMillis, CacheConfig<?> spec, TimeAndRandom timeAndRandom) {
        long baseTtlMillis =
                Math.min(maxTtlMillis, Payload.isAbsent(loaded) ? spec.absenceMillis() : spec.expiryMillis());
        if (baseTtlMillis == 0) {
            return new ExpiringPayload(loaded, 0);
        }
        long jitterMillis = (long) (baseTtlMillis * timeAndRandom.random().getAsDouble() / 10);
        long ttlMillis = Math.max(1, baseTtlMillis - jitterMillis);
        long refreshDelayMillis = ttlMillis - spec.refreshAheadMillis();
        if (spec.refreshAheadMillis() <= 0 || refreshDelayMillis <= 0) {
            return new ExpiringPayload(loaded, ttlMillis);
        }
        long refreshAtMillis = timeAndRandom.wallClockMillis().getAsLong() + refreshDelayMillis;
        return new ExpiringPayload(Payload.withRefreshTime(loaded, refreshAtMillis), ttlMillis);
    }
}
